package pki

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"regexp"
	"strconv"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
)

var (
	validID = regexp.MustCompile(`^[0-9a-f]{64}$`)
	// generationLine is stored in the key's own file, so that one rename changes both.
	generationLine = regexp.MustCompile(`(?m)^# quorate generation (\d+)$`)
)

// ParseID parses the cluster ID that a host has recorded, and returns "" if it is invalid.
func ParseID(text []byte) string { return string(validID.Find(bytes.TrimSpace(text))) }

// ClusterID identifies a cluster, even after its keys change. Until one is recorded, it is the SHA-256 of the CA certificate, so
// all hosts record the same.
func (s Shared) ClusterID() string {
	if block, _ := pem.Decode(s.CA.Cert); s.ID == "" && block != nil {
		return host.Sum(block.Bytes)
	}
	return s.ID
}

// IDFile returns the file that records the cluster ID on a host.
func (s Shared) IDFile(at layout.Own) host.File { return public(at.ID, []byte(s.ClusterID()+"\n")) }

// text returns the contents of a key file, with its generation.
func (s *Shared) text(k model.Key) *[]byte {
	switch {
	case k.IsCA():
		return &s.ca(k).Key
	case k == model.EncryptionKey:
		return &s.Encryption
	}
	return &s.ServiceAccount.Private
}

// KeyFiles returns the files of one key, starting with the one that has its generation.
func (s Shared) KeyFiles(k model.Key, at layout.PKI) []host.File {
	switch {
	case k.IsCA():
		return []host.File{secret(CAOf(k).Pair(at).Key, s.Of(k).Key), public(CAOf(k).Path(at), s.Of(k).Cert)}
	case k == model.EncryptionKey:
		return []host.File{secret(at.Encryption, s.Encryption)}
	}
	return []host.File{secret(at.SAKey, s.ServiceAccount.Private), public(at.SAPub, s.ServiceAccount.Public)}
}

// Generations returns the generation of each key.
func (s Shared) Generations() (out model.Generations) {
	for k := range model.NumKeys {
		out[k] = generationIn(*s.text(k))
	}
	return out
}

// generationIn returns the generation that a key file states, or 0.
func generationIn(text []byte) model.Generation {
	start := bytes.Index(text, []byte("# quorate generation")) // much faster than the pattern, and most files have none
	if start < 0 {
		return 0
	}
	if m := generationLine.FindSubmatch(text[max(0, start-1):]); m != nil {
		if n, err := strconv.ParseUint(string(m[1]), 10, 16); err == nil {
			return model.Generation(n)
		}
	}
	return 0
}

// Supersedes reports whether each key in old is the same as here, or from an earlier generation.
func (s Shared) Supersedes(old Shared) bool {
	is, was := s.Generations(), old.Generations()
	if is[model.EncryptionKey] > was[model.EncryptionKey] && s.hasKeyInUse(old) {
		old.Encryption = s.Encryption
	}
	if is[model.ServiceAccountKey] > was[model.ServiceAccountKey] {
		old.ServiceAccount = s.ServiceAccount
	}
	for _, k := range model.CAKeys {
		if is[k] > was[k] && s.Of(k).Recognizes(old.Of(k).Cert) || s.Of(k).outlasts(old.Of(k)) {
			*old.ca(k) = s.Of(k)
		}
	}
	return old.Generations() == is && old.Digest() == s.Digest()
}

// pemBlocks splits a file into its PEM blocks.
func pemBlocks(text []byte) (out [][]byte) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		out = append(out, pem.EncodeToMemory(block))
	}
	return out
}

// publicKeys returns the public keys of all private keys in a file.
func publicKeys(private []byte) (out []byte, err error) {
	for _, block := range pemBlocks(private) {
		key, err := parseKey(block)
		if err != nil {
			return nil, err
		}
		der, err := x509.MarshalPKIXPublicKey(key.Public())
		if err != nil {
			return nil, fmt.Errorf("its public key: %w", err)
		}
		out = append(out, encodePEM("PUBLIC KEY", der)...)
	}
	return out, nil
}
