package cli

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/client-go/tools/clientcmd"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/backup/store"
	"quorate.dev/quorate/internal/client/s3"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/backup"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/localfile"
)

// backupSource holds the flags that specify how to read a location, and whose backups to trust.
type backupSource struct {
	s3                                   s3.Settings
	name, etcdCluster                    string
	hashes                               []string
	identity, passphraseFile, kubeconfig string
	at                                   string
	keysArchive, snapshotArchive         string
	skipInvalid                          bool

	// Set by parse.
	key     archive.Identity
	point   history.Point
	trusted []string
	etcdID  uint64
}

func (b *backupSource) flags(cmd *cobra.Command) {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	f.StringVarP(&b.identity, "identity", "i", "", "the file with the private key, from quorate backup keygen, age-keygen or ssh-keygen")
	f.StringVar(&b.passphraseFile, "passphrase-file", "", "a file with the private key's passphrase (default: ask)")
	f.StringVar(&b.name, "cluster", "", "the cluster's name, if the location holds several")
	f.StringVar(&b.etcdCluster, "etcd-cluster-id", "", "the etcd cluster whose backups to use, if several wrote at the same time")
	f.StringSliceVar(&b.hashes, "ca-cert-hash", nil, "trust only backups signed under this cluster CA (sha256:HEX)")
	f.StringVar(&b.kubeconfig, "kubeconfig", "", "trust only backups signed under the CA of this kubeconfig's current context")
	f.StringVar(&b.s3.CredentialsFile, "s3-credentials", "", "an AWS credentials file (default: the AWS_* variables, then ~/.aws)")
	f.StringVar(&b.s3.Profile, "s3-profile", "", "the profile in the AWS files")
	f.StringVar(&b.s3.Region, "s3-region", "", "the bucket's region")
	f.StringVar(&b.s3.CAFile, "s3-ca", "", "a file with the private CA of the S3 server")
	if cmd.Name() == "restore" || cmd.Name() == "verify" {
		f.StringVar(&b.at, "at", "latest", "the moment: "+history.PointHelp)
		f.StringVar(&b.keysArchive, "keys-archive", "", "use these keys instead of the current ones (a name from backup list --all)")
		f.StringVar(&b.snapshotArchive, "snapshot-archive", "",
			"use this snapshot as it is, or with --at start from it (a name from backup list)")
	}
	if cmd.Name() == "restore" {
		f.BoolVar(&b.skipInvalid, "skip-invalid", false, "use the newest good backup if a newer one cannot be used")
	}
	f.VisitAll(func(flag *pflag.Flag) { flag.Annotations = map[string][]string{repeated: nil} })
	cmd.Flags().AddFlagSet(f)
}

var caCertHash = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)

// parse validates the flags and reads the local files that they name.
func (b *backupSource) parse(cmd *cobra.Command) (err error) {
	if cmd.Flags().Changed("at") {
		if b.point, err = history.ParsePoint(b.at, time.Now()); err != nil {
			return usageError{fmt.Errorf("--at: %w", err)}
		}
	}
	if b.etcdCluster != "" {
		if b.etcdID, err = strconv.ParseUint(b.etcdCluster, 16, 64); err != nil || b.etcdID == 0 {
			return usageError{fmt.Errorf("--etcd-cluster-id: %q is not an ID in hexadecimal, as quorate backup list shows it", b.etcdCluster)}
		}
	}
	if b.identity != "" {
		text, err := readSecretOrPipe(b.identity)
		if err == nil {
			b.key, err = archive.ParseIdentity(text, func() ([]byte, error) { return b.passphrase(cmd) })
		}
		if err != nil {
			return usageError{fmt.Errorf("--identity %s: %w", b.identity, err)}
		}
	} else if cmd.Name() != "list" {
		return usageError{errors.New("--identity is required: the private key for a recipient in spec.keep.backup")}
	}
	cas := b.hashes
	if b.kubeconfig != "" {
		more, err := kubeconfigCAs(b.kubeconfig)
		if err != nil {
			return usageError{fmt.Errorf("--kubeconfig: %w", err)}
		}
		cas = append(more, cas...)
	}
	if len(cas) == 0 {
		cas = b.key.CAs
	}
	for _, hash := range cas {
		if hash = strings.ToLower(strings.TrimSpace(hash)); !caCertHash.MatchString(hash) {
			return usageError{fmt.Errorf("%q is not the hash of a CA; expected sha256: and 64 hexadecimal digits", hash)}
		}
		b.trusted = lists.Add(b.trusted, hash)
	}
	return nil
}

// pinTime makes --at absolute for the suggested next commands, because "10m ago" would mean a different moment by then.
func pinTime(cmd *cobra.Command, at history.Point) {
	if !at.Time.IsZero() {
		_ = cmd.Flags().Set("at", at.Time.Truncate(time.Millisecond).Format(time.RFC3339Nano)) // cannot fail for a string flag
	}
}

// readSecretOrPipe reads a secret file. It also accepts <(COMMAND), so that a key from a password manager need not be written to disk.
func readSecretOrPipe(path string) ([]byte, error) {
	if info, err := os.Stat(path); err == nil && info.Mode().Type() == os.ModeNamedPipe {
		return os.ReadFile(path)
	}
	return localfile.ReadSecret(path)
}

func kubeconfigCAs(path string) ([]string, error) {
	config, err := clientcmd.LoadFromFile(path)
	if err == nil {
		err = clientcmd.ResolveLocalPaths(config)
	}
	if err != nil {
		return nil, err
	}
	var text []byte
	if cluster, _, _ := kubeconfig.Current(config); cluster != nil && cluster.CertificateAuthority != "" {
		text, err = localfile.Read(cluster.CertificateAuthority, 1<<20)
	} else if cluster != nil {
		text = cluster.CertificateAuthorityData
	}
	hashes := archive.Hashes(text)
	if err == nil && len(hashes) == 0 {
		err = fmt.Errorf("the current context of %s has no CA", path)
	}
	return hashes, err
}

func (b *backupSource) passphrase(cmd *cobra.Command) ([]byte, error) {
	if b.passphraseFile != "" {
		text, err := readSecretOrPipe(b.passphraseFile)
		return bytes.TrimRight(localfile.Text(text), "\r\n"), err
	}
	if _, is := terminalOf(cmd); !is {
		return nil, errors.New("it needs a passphrase; run the command in a terminal, or pass --passphrase-file")
	}
	word, err := askSecret(cmd, "Passphrase of the private key: ")
	if errors.Is(err, io.EOF) {
		err = errors.New("no passphrase was entered")
	}
	return []byte(word), err
}

// open lists the contents of a location, which is a URL or a directory.
func (b *backupSource) open(cmd *cobra.Command, location string) (*backup.Location, error) {
	if dir := strings.TrimPrefix(location, "file://"); !strings.Contains(dir, "://") {
		if info, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) || err == nil && !info.IsDir() {
			return nil, fmt.Errorf("%q is not a directory on this machine; a location in S3 starts with https:// or s3://", dir)
		}
		return backup.Open(cmd.Context(), store.Dir(dir))
	}
	b.s3.URL = strings.TrimSpace(location)
	cfg, err := b.s3.Config()
	if err != nil {
		return nil, usageError{err}
	}
	client, err := s3.New(cfg)
	if err != nil {
		return nil, usageError{err}
	}
	l, err := backup.Open(cmd.Context(), client)
	if status, ok := errors.AsType[*s3.StatusError](err); ok && status.Status == http.StatusForbidden {
		err = fmt.Errorf("%w\nnext: use credentials that may list and get objects; those of the hosts can only write", err)
	} else if errors.As(err, new(x509.UnknownAuthorityError)) {
		err = fmt.Errorf("%w\nnext: pass the server's CA with --s3-ca", err)
	}
	return l, err
}

// cluster opens a location and chooses a cluster in it. Call parse first.
func (b *backupSource) cluster(cmd *cobra.Command, location string) (*backup.Cluster, error) {
	l, err := b.open(cmd, location)
	if err != nil {
		return nil, err
	}
	c, err := l.Choose(cmd.Context(), b.choice(), b.key.Keys)
	if err == nil && len(b.trusted) == 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: nothing confirms that the CA of these backups (%s) is your cluster's. Anyone who can write to "+
			"the location could have made them. To check, pass --ca-cert-hash or --kubeconfig\n", c.CA)
	}
	return c, err
}

func (b *backupSource) choice() backup.Choice {
	return backup.Choice{Name: b.name, CAs: b.trusted, EtcdCluster: b.etcdID}
}

// fetch rebuilds the requested moment in a private directory. Call parse first.
func (b *backupSource) fetch(cmd *cobra.Command, location, dir string, keysOnly bool) (*backup.Fetched, error) {
	c, err := b.cluster(cmd, location)
	if err != nil {
		return nil, err
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "downloading and verifying the backup of %s\n", c.Name)
	r := b.request(cmd)
	r.KeysOnly = keysOnly
	return c.Fetch(cmd.Context(), r, dir)
}

func (b *backupSource) request(cmd *cobra.Command) backup.Request {
	return backup.Request{At: b.point, Keys: b.keysArchive, Snapshot: b.snapshotArchive, Replay: cmd.Flags().Changed("at"),
		SkipInvalid: b.skipInvalid}
}

// trustCluster selects the backups of a session's cluster. Unless a CA was given, it trusts the CAs on the reachable hosts.
func (b *backupSource) trustCluster(cmd *cobra.Command, s *session) error {
	if name := s.file.Metadata.Name; b.name != "" && b.name != name {
		return usageError{fmt.Errorf("--cluster is %s, but the file describes %s", b.name, name)}
	}
	if b.name = s.file.Metadata.Name; len(b.trusted) > 0 {
		return nil
	}
	found := make([][]string, len(s.file.Spec.Hosts))
	host.Each(s.file.Spec.Hosts, func(i int, h spec.Host) {
		text, _ := s.hosts[model.HostID(h.Name)].ReadFile(cmd.Context(), goal.LayoutOf(s.file).PKI.CA.Cert) // new and lost hosts have none
		found[i] = archive.Hashes(text)
	})
	b.trusted = lists.Set(slices.Concat(found...))
	return nil
}
