package fetch

import (
	"context"
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/client/s3"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/localfile"
)

// secrets reads the VRRP password and the CA key, if the file refers to them. They are held in memory only.
func secrets(file *spec.Cluster, a *goal.Artifacts) (err error) {
	if a.VRRPPassword, err = vrrpPassword(file); err != nil || file.Spec.PKI.CAKeyFile == "" {
		return err
	}
	if a.CAKey, err = localfile.ReadSecret(file.Spec.PKI.CAKeyFile); err != nil {
		return InputError{fmt.Errorf("spec.pki.caKeyFile: %w", err)}
	}
	a.CAKey = localfile.Text(a.CAKey)
	return nil
}

// vrrpPassword returns the contents of spec.loadBalancer.vip.passwordFile.
func vrrpPassword(file *spec.Cluster) (string, error) {
	vip := file.Spec.LoadBalancer.VIP
	if vip == nil || vip.PasswordFile == "" {
		return "", nil
	}
	secret, err := localfile.ReadSecret(vip.PasswordFile)
	text := strings.TrimSpace(string(localfile.Text(secret)))
	if err == nil {
		err = spec.CheckVRRPPassword(text)
	}
	if err != nil {
		return "", InputError{fmt.Errorf("spec.loadBalancer.vip.passwordFile: %w", err)}
	}
	return text, nil
}

// maxManifest is the size limit for a pod network manifest, in bytes. The known plugins' manifests are a tenth of that.
const maxManifest = 4 << 20

// manifest reads the user's own pod network manifest, if there is one.
func manifest(file *spec.Cluster) ([]byte, error) {
	cni := file.Spec.Network.CNI
	if cni == spec.CNIBridge || cni == spec.CNINone || file.Spec.Network.HasPlugin() {
		return nil, nil
	}
	text, err := localfile.Read(cni, maxManifest)
	if err == nil {
		text, err = spec.Manifest(cni, text)
	}
	if err != nil {
		return nil, InputError{fmt.Errorf("spec.network.cni: %w", err)}
	}
	return text, nil
}

// ownFiles loads the user's manifest and patches that the cluster file refers to, and the manifest of its network plugin.
func (f Fetcher) ownFiles(ctx context.Context, a *goal.Artifacts) (err error) {
	if a.Manifest, err = manifest(f.File); err != nil {
		return err
	}
	if a.Patches, err = spec.LoadPatches(f.File.Spec.PatchesFolder); err != nil {
		return InputError{err}
	}
	_, err = f.plugin(ctx, a)
	return err
}

// readBuckets reads what the hosts need to upload to S3.
func readBuckets(file *spec.Cluster, a *goal.Artifacts) (err error) {
	if a.SnapshotBucket, err = readBucket("spec.keep.snapshots.s3", file.Spec.Bucket()); err != nil {
		return err
	}
	a.BackupBucket, err = readBucket("spec.keep.backup.s3", file.Spec.BackupBucket())
	return err
}

// readBucket extracts one access key and the CA certificates from their files, and nothing else.
func readBucket(at string, to *spec.S3) (b goal.BucketFiles, err error) {
	if to == nil {
		return b, nil
	}
	key, err := readAccessKey(to)
	if err != nil {
		return b, InputError{fmt.Errorf("%s.credentialsFile: %w", at, err)}
	}
	if b.Credentials = key.Text(); to.CAFile == "" {
		return b, nil
	}
	text, err := localfile.Read(to.CAFile, 1<<20)
	for _, c := range pki.Certificates(localfile.Text(text)) {
		b.CA = append(b.CA, pki.PEM(c)...)
	}
	if err == nil && b.CA == nil {
		err = fmt.Errorf("%s contains no certificate in PEM format", to.CAFile)
	}
	if err != nil {
		return b, InputError{fmt.Errorf("%s.caFile: %w", at, err)}
	}
	return b, nil
}

func readAccessKey(to *spec.S3) (s3.Credentials, error) {
	text, err := localfile.ReadSecret(to.CredentialsFile)
	if err != nil {
		return s3.Credentials{}, err
	}
	if text = localfile.Text(text); to.Profile != "" {
		keys := s3.ParseProfile(text, to.Profile)
		if len(keys) == 0 {
			return s3.Credentials{}, fmt.Errorf("%s has no profile %q", to.CredentialsFile, to.Profile)
		}
		text = nil
		for name, value := range keys {
			text = fmt.Appendf(text, "%s=%s\n", name, value)
		}
	}
	return s3.ParseCredentials(text)
}
