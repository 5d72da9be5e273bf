package pki

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/edit"
)

// MissingKeyError means that a certificate cannot be issued because its CA's key is kept outside the cluster, or lost.
type MissingKeyError struct{ Path string }

func (e MissingKeyError) Error() string { return "the CA key " + e.Path + " is missing" }

// ParseKeyless is ParseShared for a control plane node that may lack the keys of the Kubernetes CA and the front proxy CA,
// as in kubeadm's external CA mode.
func ParseKeyless(files map[string][]byte, at layout.PKI) (Shared, error) {
	s, err := parseKeyless(files, at)
	if err == nil && s.EtcdCA.Missing != "" && at.EtcdCAKeyOptional {
		s.EtcdClient = Signer{Cert: files[at.EtcdClient.Cert], Key: files[at.EtcdClient.Key]}
	} else if err == nil && s.EtcdCA.Missing != "" { // one CA signs everything, and apply needs its key to query etcd
		return Shared{}, fmt.Errorf("read shared keys: %s: %w: restore it from a copy or a backup", s.EtcdCA.Missing, fs.ErrNotExist)
	}
	return s, err
}

func parseKeyless(files map[string][]byte, at layout.PKI) (Shared, error) {
	optional := []string{at.CA.Key, at.FrontProxyCA.Key}
	if at.EtcdCAKeyOptional {
		optional = append(optional, at.EtcdCA.Key)
	}

	var missing []string
	for _, path := range optional {
		if len(files[path]) == 0 && !slices.Contains(missing, path) {
			missing = append(missing, path)
		}
	}
	return parseShared(files, at, missing)
}

// ReadKeyless is ParseKeyless with a function that reads one file. If etcd has the same CA, its key may be missing too.
func ReadKeyless(read func(path string) ([]byte, error), at layout.PKI) (_ Shared, err error) {
	files := map[string][]byte{}
	for _, path := range SharedPaths(at) {
		if files[path], err = read(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return Shared{}, err
		}
	}
	return parseKeyless(files, at)
}

// MissingKeys returns the paths of the CA keys that s lacks.
func (s Shared) MissingKeys() (paths []string) {
	for _, ca := range []Signer{s.CA, s.FrontProxyCA, s.EtcdCA} {
		if ca.Missing != "" && !slices.Contains(paths, ca.Missing) {
			paths = append(paths, ca.Missing)
		}
	}
	return paths
}

// usable returns an error if the CA's key is missing.
func (a Signer) usable() error {
	if a.Missing != "" {
		return MissingKeyError{a.Missing}
	}
	return nil
}

// WithAdmin sets the credentials that AdminClient returns while the CA key is missing: the first candidate that the CA has
// signed and that has not expired. A candidate is an administrator's kubeconfig, or a certificate and its key as PEM.
func (s Shared) WithAdmin(now time.Time, candidates ...[]byte) Shared {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(s.CA.Cert)
	for _, text := range candidates {
		embedded := EmbeddedClient(text)
		if embedded != nil {
			user := slices.IndexFunc(edit.InAllEntries(text, edit.ClientCertData), func(c []byte) bool { return bytes.Equal(c, embedded) })
			text = slices.Concat(embedded, []byte("\n"), edit.InAllEntries(text, edit.ClientKeyData)[user])
		}
		pair, err := tls.X509KeyPair(text, text)
		if err != nil {
			continue
		}
		groups := pair.Leaf.Subject.Organization
		admin := embedded != nil || slices.Contains(groups, MastersGroup) || slices.Contains(groups, KubeadmAdmins)
		_, err = pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
		if admin && err == nil {
			s.admin = Signer{Cert: PEM(pair.Leaf), Key: text}
			break
		}
	}
	return s
}

// existingAdmin returns the credentials that WithAdmin found.
func (s Shared) existingAdmin() (certPEM, keyPEM []byte, err error) {
	if s.admin.Cert == nil {
		return nil, nil, fmt.Errorf("%w, and no valid administrator certificate such as admin.conf was found", s.CA.usable())
	}
	return s.admin.Cert, s.admin.Key, nil
}
