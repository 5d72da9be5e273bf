package pki

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/util/lists"
)

// AsFound returns c with the subject, names, usages, key algorithm and kubeconfig server of an existing certificate. It fails if that has
// names which this package cannot reproduce.
func AsFound(c Cert, found []byte) (Cert, error) {
	certs, err := parseCerts(found)
	if err != nil {
		return Cert{}, fmt.Errorf("read certificate %s: %w", c.Name, err)
	}
	p := profileOf(certs[0])
	if len(p.other) > 0 {
		return Cert{}, fmt.Errorf("certificate %s has names that are neither DNS names nor addresses: %s", c.Name, strings.Join(p.other, ", "))
	}
	c.CommonName, c.Organizations, c.DNS, c.IPs, c.Algorithm = p.commonName, p.organizations, p.dns, p.ips, p.algorithm
	c.Client, c.Server = slices.Contains(p.usages, x509.ExtKeyUsageClientAuth), slices.Contains(p.usages, x509.ExtKeyUsageServerAuth)
	if _, after, is := strings.Cut(string(found), serverLine); is && c.Conf != "" {
		c.Conf, _, _ = strings.Cut(after, "\n")
	}
	return c, nil
}

// serverLine starts the line that names the server, next to a kubeconfig's certificate.
const serverLine = "# server "

// WithSANs returns the certificate with additional names and addresses, ignoring "".
func (c Cert) WithSANs(sans ...string) Cert {
	c.DNS, c.IPs = slices.Clone(c.DNS), slices.Clone(c.IPs)
	for _, san := range sans {
		switch {
		case san == "":
		case net.ParseIP(san) != nil:
			c.IPs = append(c.IPs, san)
		default:
			c.DNS = append(c.DNS, san)
		}
	}
	return c
}

// OfKubernetes reports whether the first certificate in text is that of a component, or of kubeadm's administrator. In a kubeconfig with
// several users, quorate renews that one.
func OfKubernetes(text []byte) bool {
	c, err := First(text)
	return err == nil && (strings.HasPrefix(c.Subject.CommonName, "system:") || strings.HasPrefix(c.Subject.CommonName, "kubernetes-"))
}

// EmbeddedClient returns a client certificate from a kubeconfig, or nil: the current user's, unless only another belongs to Kubernetes.
func EmbeddedClient(kubeconfig []byte) []byte {
	if cert, found := lists.Find(edit.InAllEntries(kubeconfig, edit.ClientCertData), OfKubernetes); found {
		return cert
	}
	return edit.InUse(kubeconfig, edit.ClientCertData)
}

// Matches reports whether any of the public keys belongs to the private key. An API server accepts all keys in a file.
func (k KeyPair) Matches() bool {
	key, err := parseKey(k.Private)
	for block, rest := pem.Decode(k.Public); err == nil && block != nil; block, rest = pem.Decode(rest) {
		if public, err := parsePublicKey(pem.EncodeToMemory(block)); err == nil && samePublicKey(key.Public(), public) {
			return true
		}
	}
	return false
}
