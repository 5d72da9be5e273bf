package pki

import (
	"cmp"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"time"
)

// First returns the first certificate in a PEM file.
func First(text []byte) (*x509.Certificate, error) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			return x509.ParseCertificate(block.Bytes)
		}
	}
	return nil, errors.New("it contains no PEM certificate")
}

// Certificates returns the certificates in a PEM file, and skips anything else.
func Certificates(text []byte) (all []*x509.Certificate) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, c)
		}
	}
	return all
}

// PEM encodes a certificate.
func PEM(c *x509.Certificate) []byte { return encodePEM("CERTIFICATE", c.Raw) }

// Extend reissues a leaf from one of the CAs with new dates and no other change. The key stays the same, so one rename installs
// it.
func (s Shared) Extend(old *x509.Certificate, days int, now time.Time) ([]byte, error) {
	ca, issuer, err := s.issuerOf(old)
	if err = cmp.Or(err, ca.usable()); err != nil {
		return nil, err
	}
	key, err := parseKey(ca.Key)
	if err != nil {
		return nil, err
	}
	next := *old
	next.SerialNumber, next.NotBefore, next.NotAfter = nil, now.Add(-backdate), now.AddDate(0, 0, days)
	if next.NotAfter.After(issuer.NotAfter) {
		next.NotAfter = issuer.NotAfter
	}
	switch {
	case IsCA(old):
		return nil, errors.New("it is a CA certificate")
	case now.Before(issuer.NotBefore) || now.After(issuer.NotAfter):
		return nil, fmt.Errorf("its CA is valid from %s to %s, but the current date is %s", issuer.NotBefore.Format(time.DateOnly),
			issuer.NotAfter.Format(time.DateOnly), now.Format(time.DateOnly))
	case old.NotAfter.Equal(issuer.NotAfter) && now.After(old.NotBefore):
		return nil, fmt.Errorf("it expires with its CA, on %s", issuer.NotAfter.Format(time.DateOnly))
	}
	der, err := x509.CreateCertificate(rand.Reader, &next, issuer, old.PublicKey, key)
	if err != nil {
		return nil, err
	}
	return encodePEM("CERTIFICATE", der), nil
}

// Possession returns a certificate request whose only purpose is to prove possession of a key.
func Possession(keyPEM []byte) ([]byte, error) {
	key, err := parseKey(keyPEM)
	if err != nil {
		return nil, err
	}
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
	if err != nil {
		return nil, err
	}
	return encodePEM("CERTIFICATE REQUEST", der), nil
}

// Possesses reports whether a request was signed with a certificate's key.
func Possesses(requestPEM []byte, c *x509.Certificate) bool {
	block, _ := pem.Decode(requestPEM)
	if block == nil {
		return false
	}
	r, err := x509.ParseCertificateRequest(block.Bytes)
	return err == nil && r.CheckSignature() == nil && samePublicKey(r.PublicKey, c.PublicKey)
}
