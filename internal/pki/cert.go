package pki

import (
	"cmp"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/util/lists"
)

// Cert specifies a leaf certificate. To compare it with the certificate on a host, compare their Specs.
type Cert struct {
	Name          string // one of this package's names, as in service.Service.Certs
	Path, KeyPath string // their locations on the host
	Issuer        CA
	CommonName    string
	Organizations []string
	DNS           []string
	IPs           []string
	Client        bool   // valid for client authentication
	Server        bool   // valid for server authentication
	Algorithm     string // default ECDSA-P256
	Days          int    // validity; default 365; not part of Spec
	// Conf is the server in the kubeconfig that embeds the certificate and key; "" if they are separate files.
	Conf string
	// OnlyEnd marks an adopted certificate, of which only the expiry and the IPs are checked. If it is absent, it is not needed.
	OnlyEnd bool
	// KeepOwner means that a non-root service may read its files, so new ones get the owner of the old.
	KeepOwner bool
}

// Spec returns one canonical line with everything that the certificate must contain: subject, sorted names, usages and key
// algorithm. Inspect returns the same line for an existing certificate.
func (c Cert) Spec() string {
	if c.OnlyEnd {
		return "as found"
	}
	if c.Conf != "" && c.Name != AdminConf {
		return c.profile().String() + " server=" + c.Conf
	}
	return c.profile().String()
}

// Files returns an issued certificate and its key as files for a host.
func (c Cert) Files(cluster string, s Shared, certPEM, keyPEM []byte) ([]host.File, error) {
	if c.Conf == "" {
		return []host.File{secret(c.KeyPath, keyPEM), public(c.Path, certPEM)}, nil
	}
	text, err := kubeconfig.Kubeconfig(cluster, c.CommonName, c.Conf, s.CA.Cert, certPEM, keyPEM)
	if err != nil {
		return nil, fmt.Errorf("write %s: %w", c.Path, err)
	}
	return []host.File{secret(c.Path, text)}, nil
}

// Issue generates a certificate and its key, both in PEM. The certificate expires no later than its CA.
func Issue(s Shared, c Cert, now time.Time) (certPEM, keyPEM []byte, err error) {
	days := cmp.Or(c.Days, DefaultDays)
	return issue(s, c, now, now.AddDate(0, 0, days))
}

func issue(s Shared, c Cert, now, notAfter time.Time) (certPEM, keyPEM []byte, err error) {
	fail := func(err error) ([]byte, []byte, error) {
		return nil, nil, fmt.Errorf("issue certificate %s: %w", c.Name, err)
	}
	signer, err := s.Signer(c.Issuer)
	if err = cmp.Or(err, signer.usable()); err != nil {
		return fail(err)
	}
	cas, err := parseCerts(signer.Cert)
	if err != nil {
		return fail(fmt.Errorf("%s CA: %w", c.Issuer, err))
	}
	caKey, err := parseKey(signer.Key)
	if err != nil {
		return fail(fmt.Errorf("key of %s CA: %w", c.Issuer, err))
	}
	if now.After(cas[0].NotAfter) {
		return fail(fmt.Errorf("the %s CA expired at %s: run quorate rotate ca --extend", c.Issuer, cas[0].NotAfter.Format(time.RFC3339)))
	}
	if notAfter.After(cas[0].NotAfter) {
		notAfter = cas[0].NotAfter
	}
	if !notAfter.After(now) {
		return fail(fmt.Errorf("it would expire immediately (%s): set spec.pki.certificateDays to at least 1", notAfter.Format(time.RFC3339)))
	}
	p := c.profile()
	ips, err := parseIPs(p.ips)
	if err != nil {
		return fail(err)
	}
	key, keyPEM, err := newKey(c.Algorithm)
	if err != nil {
		return fail(err)
	}
	usage := x509.KeyUsageDigitalSignature
	if strings.HasPrefix(p.algorithm, "RSA") {
		usage |= x509.KeyUsageKeyEncipherment // TLS 1.2 without forward secrecy, for old clients
	}
	tmpl := &x509.Certificate{
		Subject:               pkix.Name{CommonName: p.commonName, Organization: p.organizations},
		NotBefore:             now.Add(-backdate),
		NotAfter:              notAfter,
		KeyUsage:              usage,
		ExtKeyUsage:           p.usages,
		DNSNames:              p.dns,
		IPAddresses:           ips,
		BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, cas[0], key.Public(), caKey)
	if err != nil {
		return fail(err)
	}
	return encodePEM("CERTIFICATE", der), keyPEM, nil
}

// profile is a certificate's contents in canonical form, for both desired and observed ones: names in lower case, lists sorted and
// without duplicates.
type profile struct {
	commonName    string
	organizations []string
	dns, ips      []string
	other         []string // e-mail and URI names, which no Cert asks for
	usages        []x509.ExtKeyUsage
	algorithm     string
}

func (c Cert) profile() profile {
	p := profile{
		commonName:    c.CommonName,
		organizations: lists.Set(c.Organizations),
		dns:           lists.Set(lists.Map(c.DNS, strings.ToLower)),
		algorithm:     cmp.Or(c.Algorithm, DefaultAlgorithm),
	}
	for _, ip := range c.IPs {
		if parsed := net.ParseIP(ip); parsed != nil {
			ip = parsed.String()
		}
		p.ips = append(p.ips, ip)
	}
	p.ips = lists.Set(p.ips)
	if c.Client {
		p.usages = append(p.usages, x509.ExtKeyUsageClientAuth)
	}
	if c.Server {
		p.usages = append(p.usages, x509.ExtKeyUsageServerAuth)
	}
	slices.Sort(p.usages)
	return p
}

// String returns the canonical line. Values are quoted, so that different profiles have different lines.
func (p profile) String() string {
	usages := lists.Map(p.usages, usageName)
	line := fmt.Sprintf("CN=%q O=%q DNS=%q IP=%q usage=%q key=%s", p.commonName, p.organizations, p.dns, p.ips, usages, p.algorithm)
	if len(p.other) > 0 {
		line += fmt.Sprintf(" other=%q", p.other)
	}
	return line
}

func usageName(u x509.ExtKeyUsage) string {
	switch u {
	case x509.ExtKeyUsageClientAuth:
		return "client"
	case x509.ExtKeyUsageServerAuth:
		return "server"
	}
	return fmt.Sprintf("usage-%d", u)
}

func parseIPs(in []string) ([]net.IP, error) {
	var out []net.IP
	for _, s := range in {
		ip := net.ParseIP(s)
		if ip == nil {
			return nil, fmt.Errorf("%q is not an IP address: list it with the DNS names", s)
		}
		out = append(out, ip)
	}
	return out, nil
}
