package pki

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
)

// CA names one of the cluster's three CAs. They are separate so that a client certificate from one, such as etcd's, grants no
// access to the others' servers: https://kubernetes.io/docs/setup/best-practices/certificates/
type CA string

// The certificate authorities.
const (
	KubernetesCA CA = "kubernetes"
	EtcdCA       CA = "etcd"
	FrontProxyCA CA = "front-proxy"
	// AnyCA stands for whichever CA issued an adopted certificate.
	AnyCA CA = "any"
)

// Path returns the location of the CA certificate on a host.
func (ca CA) Path(at layout.PKI) string { return ca.Pair(at).Cert }

// Key algorithms, as the cluster file names them.
const (
	ECDSAP256 = "ECDSA-P256"
	RSA2048   = "RSA-2048"
	RSA3072   = "RSA-3072"
	RSA4096   = "RSA-4096"
)

// Defaults of Options and Cert.
const (
	DefaultAlgorithm = ECDSAP256
	DefaultCADays    = 3650
	DefaultDays      = 365
)

// backdate is how far NotBefore is set in the past, for hosts whose clock is behind the operator's.
const backdate = 5 * time.Minute

// Signer is a certificate authority: its certificate and key, both PEM.
type Signer struct {
	Cert, Key []byte
	Missing   string // the path of the key, if it is missing; see ParseKeyless
}

// KeyPair is a private key and its public half, both PEM.
type KeyPair struct{ Private, Public []byte }

// Shared holds the keys that are identical on every control plane node.
type Shared struct {
	// ID is the cluster ID that is recorded next to the keys; see ClusterID.
	ID string

	CA, EtcdCA, FrontProxyCA Signer
	ServiceAccount           KeyPair
	Encryption               []byte // an EncryptionConfiguration as YAML, with its key
	// EtcdClient is the API servers' certificate and key for an unmanaged etcd. EtcdCA then has no key.
	EtcdClient Signer

	admin Signer // see WithAdmin
}

// Options configure new shared keys. The zero value selects the defaults.
type Options struct {
	KeyAlgorithm       string // default ECDSA-P256
	CADays             int    // default 3650
	EncryptionProvider string // secretbox (default) | aescbc
	Now                func() time.Time
}

// NewShared generates the keys for a new cluster. Call it only after every control plane node has been checked and none has keys,
// because a second set would split the cluster.
func NewShared(o Options) (Shared, error) {
	o.KeyAlgorithm = cmp.Or(o.KeyAlgorithm, DefaultAlgorithm)
	o.CADays = cmp.Or(o.CADays, DefaultCADays)
	if o.Now == nil {
		o.Now = time.Now
	}
	var s Shared
	var err error
	for _, ca := range []struct {
		to *Signer
		cn string
	}{
		{&s.CA, "kubernetes-ca"},
		{&s.EtcdCA, "etcd-ca"},
		{&s.FrontProxyCA, "kubernetes-front-proxy-ca"},
	} {
		if *ca.to, err = newCA(ca.cn, o.KeyAlgorithm, o.CADays, o.Now()); err != nil {
			return Shared{}, err
		}
	}
	if s.ServiceAccount, err = newKeyPair(o.KeyAlgorithm); err != nil {
		return Shared{}, fmt.Errorf("generate the service account key: %w", err)
	}
	if s.Encryption, err = newEncryption(o.EncryptionProvider); err != nil {
		return Shared{}, err
	}
	return s, nil
}

// Signer returns one of the three CAs.
func (s Shared) Signer(ca CA) (Signer, error) {
	switch ca {
	case KubernetesCA:
		return s.CA, nil
	case EtcdCA:
		return s.EtcdCA, nil
	case FrontProxyCA:
		return s.FrontProxyCA, nil
	case AnyCA:
		return Signer{Cert: bytes.Join([][]byte{s.CA.Cert, s.EtcdCA.Cert, s.FrontProxyCA.Cert}, []byte("\n"))}, nil
	}
	return Signer{}, fmt.Errorf("unknown CA %q: use %s, %s or %s", ca, KubernetesCA, EtcdCA, FrontProxyCA)
}

// Digest returns a value that is equal for hosts with the same keys, whatever the layout of their PEM files. It covers the CA
// certificates, the service account public key and a hash of the encryption configuration, which reveals nothing because its key has 256
// random bits.
func (s Shared) Digest() string {
	var b strings.Builder
	for _, part := range [][]byte{s.CA.Cert, s.EtcdCA.Cert, s.FrontProxyCA.Cert, bareKeys(s.ServiceAccount.Public)} {
		fmt.Fprintln(&b, pemDigest(part))
	}
	fmt.Fprintln(&b, host.Sum(s.Encryption))
	return host.Sum([]byte(b.String()))
}

// bareKeys replaces each certificate in a PEM file with its public key. Hosts may have different certificates for the same service
// account key, because an API server reads only the key.
func bareKeys(text []byte) (keys []byte) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
			block = &pem.Block{Type: "PUBLIC KEY", Bytes: cert.RawSubjectPublicKeyInfo}
		}
		keys = append(keys, pem.EncodeToMemory(block)...)
	}
	return keys
}

// String returns only the digest, so that keys cannot leak into logs.
func (s Shared) String() string { return "pki.Shared(" + s.Digest()[:16] + ")" }

// GoString is String, for %#v.
func (s Shared) GoString() string { return s.String() }

// String hides the key.
func (a Signer) String() string { return "pki.Authority(" + pemDigest(a.Cert)[:16] + ")" }

// GoString is String, for %#v.
func (a Signer) GoString() string { return a.String() }

// String hides the key.
func (k KeyPair) String() string { return "pki.KeyPair(" + pemDigest(k.Public)[:16] + ")" }

// GoString is String, for %#v.
func (k KeyPair) GoString() string { return k.String() }
