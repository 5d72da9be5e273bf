package pki

import (
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"time"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
)

// UserRequest generates a certificate signing request for a user of the Kubernetes API, and its key, both in PEM.
func UserRequest(user string, groups []string) (requestPEM, keyPEM []byte, err error) {
	key, keyPEM, err := newKey(DefaultAlgorithm)
	if err != nil {
		return nil, nil, err
	}
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{
		Subject: pkix.Name{CommonName: user, Organization: lists.Set(groups)}}, key)
	if err != nil {
		return nil, nil, fmt.Errorf("request a certificate for %s: %w", user, err)
	}
	return encodePEM("CERTIFICATE REQUEST", der), keyPEM, nil
}

// DiscoveryHash returns the SHA-256 of a CA's SubjectPublicKeyInfo, which `kubeadm join` uses to verify the cluster.
// https://kubernetes.io/docs/reference/setup-tools/kubeadm/kubeadm-join/#token-based-discovery-with-ca-pinning
func DiscoveryHash(caPEM []byte) (string, error) {
	ca, err := First(caPEM)
	if err != nil {
		return "", fmt.Errorf("CA: %w", err)
	}
	return "sha256:" + host.Sum(ca.RawSubjectPublicKeyInfo), nil
}

// Expiry returns when a certificate (PEM) expires.
func Expiry(certPEM []byte) (time.Time, error) {
	certs, err := parseCerts(certPEM)
	if err != nil || len(certs) == 0 {
		return time.Time{}, fmt.Errorf("read certificate: %w", errors.Join(err, errors.New("there is none")))
	}
	return certs[0].NotAfter, nil
}
