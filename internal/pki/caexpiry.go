package pki

import (
	"bytes"
	"crypto/x509"
	"slices"
	"time"
)

// CAExpiry returns when a CA file stops validating what its first certificate has signed. A later copy of that certificate in the file
// extends the time, and an issuer in the file that expires earlier shortens it. Unrelated CAs in a bundle do not count.
func CAExpiry(bundle []byte) (time.Time, error) {
	certs, err := parseCerts(bundle)
	if err != nil {
		return time.Time{}, err
	}
	last := func(match func(*x509.Certificate) bool) (found *x509.Certificate) {
		for _, c := range certs {
			if match(c) && (found == nil || c.NotAfter.After(found.NotAfter)) {
				found = c
			}
		}
		return found
	}
	ca := last(func(c *x509.Certificate) bool { return sameCA(c, certs[0]) })
	expiry := ca.NotAfter
	for range certs { // cross-signed CAs can form a cycle
		if ca = last(func(c *x509.Certificate) bool { return signedBy(ca, c) }); ca == nil {
			break
		}
		if ca.NotAfter.Before(expiry) {
			expiry = ca.NotAfter
		}
	}
	return expiry, nil
}

// CopyExpiry returns when the last copy of a CA in a trust bundle expires, or zero if the bundle has none.
func CopyExpiry(bundle, ca []byte) (expiry time.Time) {
	copies, _ := parseCerts(bundle)
	originals, _ := parseCerts(ca)
	for _, c := range copies {
		if slices.ContainsFunc(originals, func(o *x509.Certificate) bool { return sameCA(c, o) }) && c.NotAfter.After(expiry) {
			expiry = c.NotAfter
		}
	}
	return expiry
}

func sameCA(a, b *x509.Certificate) bool {
	return bytes.Equal(a.RawSubject, b.RawSubject) && bytes.Equal(a.RawSubjectPublicKeyInfo, b.RawSubjectPublicKeyInfo)
}

// Overdue reports whether a kubelet should have rotated a certificate by now: it does so after 70 to 90% of its lifetime.
func Overdue(c *x509.Certificate, now time.Time) bool {
	return c.NotAfter.Sub(now) < c.NotAfter.Sub(c.NotBefore)/12
}

// CAs lists the cluster's CAs.
var CAs = []CA{KubernetesCA, EtcdCA, FrontProxyCA}

// Name returns the name of the CA's certificate in status and metrics, which is the same as in kubeadm.
func (ca CA) Name() string {
	if ca == KubernetesCA {
		return "ca"
	}
	return string(ca) + "-ca"
}
