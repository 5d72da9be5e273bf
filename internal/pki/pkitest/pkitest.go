// Package pkitest creates keys and certificates for tests.
package pkitest

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"testing"
	"time"

	"quorate.dev/quorate/internal/pki"
)

// Keys returns the shared keys of a new cluster.
func Keys(t testing.TB) pki.Shared {
	t.Helper()
	keys, err := pki.NewShared(pki.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return keys
}

// Issue returns a new certificate and its key, as PEM.
func Issue(t testing.TB, keys pki.Shared, c pki.Cert, now time.Time) (cert, key []byte) {
	t.Helper()
	cert, key, err := pki.Issue(keys, c, now)
	if err != nil {
		t.Fatal(err)
	}
	return cert, key
}

// Parse returns the first certificate in PEM text.
func Parse(t testing.TB, text []byte) *x509.Certificate {
	t.Helper()
	cert, err := pki.First(text)
	if err != nil {
		t.Fatal(err)
	}
	return cert
}

// NewKey returns a new ECDSA key.
func NewKey(t testing.TB) *ecdsa.PrivateKey {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// Sign signs a certificate for the public key that it holds, and returns it as PEM.
func Sign(t testing.TB, cert, issuer *x509.Certificate, issuerKey crypto.PrivateKey) []byte {
	t.Helper()
	der, err := x509.CreateCertificate(rand.Reader, cert, issuer, cert.PublicKey, issuerKey)
	if err != nil {
		t.Fatal(err)
	}
	return pki.PEM(&x509.Certificate{Raw: der})
}

// SelfSigned returns a self-signed certificate for a key, as PEM.
func SelfSigned(t testing.TB, cert *x509.Certificate, key crypto.Signer) []byte {
	t.Helper()
	cert.PublicKey = key.Public()
	return Sign(t, cert, cert, key)
}
