package pki

import (
	"bytes"
	"encoding/pem"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
)

// IsPEM reports whether text has a complete PEM block.
func IsPEM(text []byte) bool {
	block, _ := pem.Decode(text)
	return block != nil
}

// Damage says whether one of a host's certificates or keys "is missing", "is empty" or "is damaged". Otherwise it returns "".
func Damage(files map[string][]byte, path string, at layout.PKI) string {
	switch text, exists := files[path]; {
	case !exists:
		return "is missing"
	case len(bytes.TrimSpace(text)) == 0:
		return "is empty"
	case path == at.Encryption && checkEncryption(text) != nil, path != at.Encryption && !IsPEM(text):
		return "is damaged"
	}
	return ""
}

// PublicPaths returns the shared files that WithPublic can replace.
func PublicPaths(at layout.PKI) []string {
	return []string{at.CA.Cert, at.EtcdCA.Cert, at.FrontProxyCA.Cert, at.SAPub}
}

// WithPublic returns a control plane node's files with replacements for the public ones that it has lost. The service account's public
// key follows from the private one. A CA's certificate is in its key file after a rotation, or else the first of copies that its own
// key has signed, so those need not be trusted.
func WithPublic(files map[string][]byte, at layout.PKI, copies [][]byte) map[string][]byte {
	files = maps.Clone(files)
	if !IsPEM(files[at.SAPub]) {
		if derived, err := publicKeys(files[at.SAKey]); err == nil && derived != nil {
			files[at.SAPub] = derived
		}
	}
	for _, k := range model.CAKeys {
		ca := CAOf(k).Pair(at)
		if IsPEM(files[ca.Cert]) {
			continue
		}
		if rotated, err := readAuthority(Signer{Key: files[ca.Key]}); err == nil {
			files[ca.Cert] = bundleOf(rotated.certs)
		} else if i := slices.IndexFunc(copies, func(text []byte) bool { return isRootOf(files[ca.Key], text) }); i >= 0 {
			files[ca.Cert] = bundleOf(Certificates(copies[i]))
		}
	}
	return files
}

// isRootOf reports whether text holds only the self-signed certificate of a key.
func isRootOf(key, text []byte) bool {
	_, matches := KeyOf(key, [][]byte{text})
	certs := Certificates(text)
	return matches && len(certs) == 1 && signedBy(certs[0], certs[0])
}

// ForQueries returns the usable CAs among an incomplete set of files, and whether there are any. The result is only for connecting to
// etcd and the API servers.
func ForQueries(files map[string][]byte, at layout.PKI) (s Shared, some bool) {
	usable := func(at layout.Pair) Signer {
		ca := Signer{Cert: files[at.Cert], Key: files[at.Key]}
		if ca.check(at) != nil {
			return Signer{Cert: ca.Cert, Missing: at.Key}
		}
		some = true
		return ca
	}
	s.CA, s.EtcdCA = usable(at.CA), usable(at.EtcdCA)
	s.EtcdClient = Signer{Cert: files[at.EtcdClient.Cert], Key: files[at.EtcdClient.Key]}
	return s, some
}
