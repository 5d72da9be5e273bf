package agent

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/store"
	"quorate.dev/quorate/internal/client/s3"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/version"
)

// target returns a digest of the backup location and recipients, or "" without backups. When it changes, earlier uploads no longer count.
func (c Config) target() string {
	b := c.Keep.Backup
	if b == nil {
		return ""
	}
	return host.Sum([]byte(b.Location() + "\n" + strings.Join(b.Recipients, "\n")))[:16]
}

// bucket returns the S3 configuration for a location, reading the credentials and CA that apply has put on the host.
func bucket(to *spec.S3) (config s3.Config, err error) {
	text, err := os.ReadFile(to.CredentialsFile)
	if err != nil {
		return config, err
	}
	key, err := s3.ParseCredentials(text)
	if err != nil {
		return config, fmt.Errorf("%s: %w", to.CredentialsFile, err)
	}
	config = s3.Config{URL: to.URL, Region: to.Region, Proxy: to.Proxy, Credentials: key.Static()}
	if to.CAFile != "" {
		config.CA, err = os.ReadFile(to.CAFile)
	}
	return config, err
}

// upload writes one archive to the backup location, and returns its name. If partial is not nil, it continues that upload to S3, and
// updates it. A directory's parts may be on storage that has been replaced since.
func (r *round) upload(ctx context.Context, m archive.Manifest, content io.Reader, partial *partialUpload) (name string, err error) {
	b := r.Keep.Backup
	w := archive.Writer{Store: store.Dir(b.Directory), Recipients: b.Recipients}
	if w.Signer, err = r.signer(m.Kind); err != nil {
		return "", err
	}
	if b.S3 != nil {
		config, err := bucket(b.S3)
		if err != nil {
			return "", err
		}
		client, err := s3.New(config)
		if err != nil {
			return "", err
		}
		defer client.Close()
		w.Store = client
		if partial != nil {
			w.Resume = partial.Checkpoint
			w.Stored = func(c archive.Checkpoint) error { return r.saveCheckpoint(partial, c) }
		}
	}
	if err := r.sameStorage(); err != nil {
		return "", err
	}
	m.Cluster, m.Host, m.Versions.Quorate = r.Cluster, r.Host, version.Current().Version
	if m.Kind == archive.Keys { // the others may have waited since before an upgrade
		m.Versions.Kubernetes = r.Kubernetes
	}
	if m, err = w.Write(ctx, m, content); err != nil {
		return "", err
	}
	return m.Name, r.sameStorage() // it may have been unmounted meanwhile
}

// signer returns one of this host's certificates that may sign an archive. It tries them all, because adopted units use arbitrary file
// names.
func (c Config) signer(kind archive.Kind) (s archive.Signer, err error) {
	ca, pairs := c.PKI.EtcdCA.Cert, []layout.Pair{c.PKI.Leaf(pki.EtcdPeer)}
	if kind == archive.Keys {
		ca, pairs = c.PKI.CA.Cert, []layout.Pair{c.PKI.Leaf(pki.APIServer)}
	}
	if s.CA, err = os.ReadFile(ca); err != nil {
		return s, err
	}
	for _, cert := range c.Certs {
		pairs = append(pairs, layout.Pair{Cert: cert.Path, Key: cert.KeyPath})
	}
	var first error
	for _, pair := range pairs {
		if s.Cert, err = os.ReadFile(pair.Cert); err == nil {
			s.Key, err = os.ReadFile(pair.Key)
		}
		if err == nil {
			err = s.Check(kind)
		}
		if err == nil {
			return s, nil
		}
		first = cmp.Or(first, err)
	}
	return s, fmt.Errorf("no certificate on this host can sign it: %w", first)
}
