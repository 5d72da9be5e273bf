package pki

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"slices"
	"testing"
	"time"
)

func TestCAExpiryOfBundles(t *testing.T) {
	key := func(name string) ed25519.PrivateKey {
		return ed25519.NewKeyFromSeed(slices.Repeat([]byte(name[:1]), ed25519.SeedSize))
	}
	ca := func(name, issuer string, year int) []byte {
		c := &x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true,
			NotAfter: time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)}
		der, err := x509.CreateCertificate(rand.Reader, c, &x509.Certificate{Subject: pkix.Name{CommonName: issuer}}, key(name).Public(),
			key(issuer))
		if err != nil {
			t.Fatal(err)
		}
		return encodePEM("CERTIFICATE", der)
	}
	for name, bundle := range map[string][]byte{
		"one":          ca("root", "root", 2040),
		"unrelated":    slices.Concat(ca("root", "root", 2040), ca("old", "old", 2020)),
		"renewed":      slices.Concat(ca("root", "root", 2030), ca("root", "root", 2040)),
		"intermediate": slices.Concat(ca("cluster", "team", 2050), ca("team", "root", 2060), ca("root", "root", 2040)),
		"cross-signed": slices.Concat(ca("a", "b", 2050), ca("b", "a", 2040)),
	} {
		if got, err := CAExpiry(bundle); err != nil || got.Year() != 2040 {
			t.Errorf("%s: %v, %v; want 2040", name, got, err)
		}
	}
}
