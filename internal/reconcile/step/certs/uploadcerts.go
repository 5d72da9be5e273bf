package certs

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/remote/sibling"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/kubeadm"
)

// certificateKey matches the decryption key that kubeadm prints.
var certificateKey = regexp.MustCompile(`^[0-9a-f]{64}$`)

// Uploaded is what a control plane node needs to join with kubeadm.
type Uploaded struct {
	Key     string   // decrypts the uploaded keys
	Carried []string // the files and directories that its pods need, and that kubeadm does not upload
	Edited  []string // the manifests with settings that kubeadm's configuration lacks, and that it will not get
}

// UploadCerts has kubeadm store the cluster's shared keys in the cluster, encrypted, for two hours.
func UploadCerts(ctx context.Context, e remote.Env) (up Uploaded, err error) {
	own, err := remote.KubeadmConfig(ctx, e)
	if err != nil {
		return up, err
	}
	up.Carried = e.Goal.Base.CarriedByHand()
	if own != nil {
		found, err := kubeadm.Read(own)
		if err != nil {
			return up, err
		}
		bring, have := found.Volumes()
		up.Carried = append(append(bring, have...), found.InCertificatesDir()...)
		if up.Edited, err = sibling.EditedManifests(ctx, e, own); err != nil {
			return up, err
		}
	}
	of := e.Goal.Hosts[e.ID()].Inputs
	of.Patches = nil // these are for static pods
	// Without the cluster's own configuration, kubeadm looks for the keys at its default paths, and uploads empty ones if they are not
	// there.
	config, err := component.KubeadmConfig(of, own, "", nil)
	if err != nil {
		return up, err
	}
	file := path.Join(e.Goal.Layout.Own.Stage, "kubeadm-upload-certs.yaml")
	if _, err := e.Host.WriteFiles(ctx, []host.File{{Path: file, Content: config, Mode: 0o600}}); err != nil {
		return up, err
	}
	out, err := host.Output(ctx, e.Host, host.Script{What: "kubeadm init phase upload-certs",
		Text: `set -eu
trap 'rm -f "$2"' EXIT
"$1" init phase upload-certs --upload-certs --config "$2"`,
		Args: []string{remote.BinaryPath(e, "kubeadm"), file}})
	if err != nil {
		return up, err
	}
	lines := strings.Fields(out)
	if i := slices.IndexFunc(lines, certificateKey.MatchString); i >= 0 {
		up.Key = lines[i]
		return up, nil
	}
	return up, fmt.Errorf("%s: kubeadm init phase upload-certs printed no key", e.Host.Name())
}
