package pki

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
)

// SharedPaths returns the paths of the shared keys, in the order of [Shared.Files].
func SharedPaths(at layout.PKI) []string {
	at.EncryptionOptional = false
	return lists.Map((Shared{}).Files(at), func(f host.File) string { return f.Path })
}

// Files returns the shared keys as files for a control plane node. An adopted cluster may use one CA, in one file, for everything.
func (s Shared) Files(at layout.PKI) (files []host.File) {
	for _, f := range s.files(at) {
		if at.KeyElsewhere && f.Path == at.CA.Key || slices.Contains(s.MissingKeys(), f.Path) {
			continue
		}
		if !slices.ContainsFunc(files, func(one host.File) bool { return one.Path == f.Path }) {
			files = append(files, f)
		}
	}
	return files
}

func (s Shared) files(at layout.PKI) []host.File {
	files := []host.File{
		public(at.CA.Cert, s.CA.Cert),
		secret(at.CA.Key, s.CA.Key),
		public(at.EtcdCA.Cert, s.EtcdCA.Cert),
		public(at.FrontProxyCA.Cert, s.FrontProxyCA.Cert),
		secret(at.FrontProxyCA.Key, s.FrontProxyCA.Key),
		secret(at.SAKey, s.ServiceAccount.Private),
		public(at.SAPub, s.ServiceAccount.Public),
	}
	if at.NoEtcdCAKey {
		files = append(files, public(at.EtcdClient.Cert, s.EtcdClient.Cert), secret(at.EtcdClient.Key, s.EtcdClient.Key))
	} else {
		files = append(files, secret(at.EtcdCA.Key, s.EtcdCA.Key))
	}
	if at.Unencrypted || at.EncryptionOptional && len(s.Encryption) == 0 {
		return files
	}
	return append(files, secret(at.Encryption, s.Encryption))
}

// PublicFiles returns the shared files for any other host: the cluster CA's certificate for a worker or load balancer, and the
// etcd CA's for a dedicated etcd host. They include no private key.
func (s Shared) PublicFiles(n topology.Node, at layout.PKI) []host.File {
	var out []host.File
	if n.Worker || n.LoadBalancer {
		out = append(out, public(at.CA.Cert, s.CA.Cert))
	}
	if n.Etcd && !at.NoEtcdCAKey {
		out = append(out, public(at.EtcdCA.Cert, s.EtcdCA.Cert))
	}
	return out
}

// FilesFor returns the shared files that a host needs: all on a control plane node, and only the relevant public ones elsewhere.
func (s Shared) FilesFor(n topology.Node, at layout.PKI) []host.File {
	if n.ControlPlane {
		return s.Files(at)
	}
	return s.PublicFiles(n, at)
}

// ParseShared parses the shared keys from one control plane node's files, by path. A missing file yields fs.ErrNotExist; an
// invalid file or a mismatched key yields another error. Each error names the path.
func ParseShared(files map[string][]byte, at layout.PKI) (Shared, error) {
	return parseShared(files, at, nil)
}

// parseShared tolerates the absence of the CA keys in missing.
func parseShared(files map[string][]byte, at layout.PKI, missing []string) (Shared, error) {
	at.Unencrypted = at.Unencrypted || at.EncryptionOptional && files[at.Encryption] == nil
	for _, p := range SharedPaths(at) {
		if len(files[p]) == 0 && !slices.Contains(missing, p) {
			return Shared{}, fmt.Errorf("read shared keys: %s: %w: restore it from a copy or a backup", p, fs.ErrNotExist)
		}
	}
	signer := func(at layout.Pair) Signer {
		if slices.Contains(missing, at.Key) {
			return Signer{Cert: files[at.Cert], Missing: at.Key}
		}
		return Signer{Cert: files[at.Cert], Key: files[at.Key]}
	}
	s := Shared{
		CA:             signer(at.CA),
		EtcdCA:         signer(at.EtcdCA),
		FrontProxyCA:   signer(at.FrontProxyCA),
		ServiceAccount: KeyPair{Private: files[at.SAKey], Public: files[at.SAPub]},
		Encryption:     files[at.Encryption],
	}
	if s.Generations()[model.ServiceAccountKey] > 0 { // the public key file may not have been replaced yet
		var err error
		if s.ServiceAccount.Public, err = publicKeys(s.ServiceAccount.Private); err != nil {
			return Shared{}, fmt.Errorf("read shared keys: %s: %w", at.SAKey, err)
		}
	}
	if err := s.deriveCAs(at); err != nil {
		return Shared{}, err
	}
	type located struct {
		a  Signer
		at layout.Pair
	}
	all := []located{{s.CA, at.CA}, {s.FrontProxyCA, at.FrontProxyCA}}
	if at.NoEtcdCAKey {
		s.EtcdClient = Signer{Cert: files[at.EtcdClient.Cert], Key: files[at.EtcdClient.Key]}
		if err := s.EtcdClient.checkPair(at.EtcdClient); err != nil {
			return Shared{}, fmt.Errorf("read shared keys: %w", err)
		}
	} else {
		all = append(all, located{s.EtcdCA, at.EtcdCA})
	}
	for _, ca := range all {
		if err := ca.a.check(ca.at); err != nil {
			return Shared{}, fmt.Errorf("read shared keys: %w", err)
		}
	}
	if err := s.ServiceAccount.check(at); err != nil {
		return Shared{}, fmt.Errorf("read shared keys: %w", err)
	}
	if err := checkEncryption(s.Encryption); err != nil && !at.Unencrypted {
		return Shared{}, fmt.Errorf("read shared keys: %s: %w", at.Encryption, err)
	}
	return s, nil
}

// check verifies that the certificate is a CA and that the key matches it.
func (a Signer) check(at layout.Pair) error {
	certs, err := parseCerts(a.Cert)
	if err != nil {
		return fmt.Errorf("%s: %w", at.Cert, err)
	}
	if !IsCA(certs[0]) {
		return fmt.Errorf("%s: %w", at.Cert, errors.New("not a CA certificate"))
	}
	if a.Missing != "" {
		return nil
	}
	return a.checkPair(at)
}

// checkPair verifies that a certificate and key can be parsed and match.
func (a Signer) checkPair(at layout.Pair) error {
	certs, err := parseCerts(a.Cert)
	if err != nil {
		return fmt.Errorf("%s: %w", at.Cert, err)
	}
	key, err := parseKey(a.Key)
	if err != nil {
		return fmt.Errorf("%s: %w", at.Key, err)
	}
	if !samePublicKey(key.Public(), certs[0].PublicKey) {
		return fmt.Errorf("%s: not the key for %s: copy both from another control plane node", at.Key, at.Cert)
	}
	return nil
}

func (k KeyPair) check(at layout.PKI) error {
	if _, err := parseKey(k.Private); err != nil {
		return fmt.Errorf("%s: %w", at.SAKey, err)
	}
	if _, err := parsePublicKey(k.Public); err != nil {
		return fmt.Errorf("%s: %w", at.SAPub, err)
	}
	if !k.Matches() {
		return fmt.Errorf("%s: not the public key for %s: copy both from another control plane node", at.SAPub, at.SAKey)
	}
	return nil
}

func public(path string, b []byte) host.File {
	return host.File{Path: path, Content: b, Mode: 0o644}
}

func secret(path string, b []byte) host.File {
	return host.File{Path: path, Content: b, Mode: 0o600, Secret: true}
}
