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

// Cert is what a leaf certificate must be. It is a value: comparing it with
// what lies on a host is comparing two Specs.
type Cert struct {
	Name          string // one of the names of this package, as in unit.Service.Certs
	Path, KeyPath string // where they lie on the host
	Issuer        CA
	CommonName    string
	Organizations []string
	DNS           []string
	IPs           []string
	Client        bool   // may be shown by a client
	Server        bool   // may be shown by a server
	Algorithm     string // default ECDSA-P256
	Days          int    // validity; default 365; no part of Spec
	// Conf is the server to which the kubeconfig leads that holds certificate and
	// key; "": they are files of their own.
	Conf string
	// OnlyEnd says that others have issued it: what it says is theirs, and only its end
	// counts. Where it is not there nothing needs it.
	OnlyEnd bool
	// KeepOwner means that a service which is not root may read its files, so new ones get the owner of the old.
	KeepOwner bool
}

// Spec is one canonical line of all that the certificate must say: subject,
// names sorted, usages, key algorithm. Inspect gives the same line of a
// certificate that exists.
func (c Cert) Spec() string {
	if c.OnlyEnd {
		return "as found"
	}
	if c.Conf != "" && c.Name != AdminConf {
		return c.profile().String() + " server=" + c.Conf
	}
	return c.profile().String()
}

// Files are an issued certificate and its key as the files of a host of a cluster.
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

// Issue makes a certificate and its key, both PEM. It never outlives its CA.
func Issue(s Shared, c Cert, now time.Time) (certPEM, keyPEM []byte, err error) {
	days := cmp.Or(c.Days, DefaultDays)
	return issue(s, c, now, now.AddDate(0, 0, days))
}

func issue(s Shared, c Cert, now, notAfter time.Time) (certPEM, keyPEM []byte, err error) {
	fail := func(err error) ([]byte, []byte, error) {
		return nil, nil, fmt.Errorf("issue certificate %s: %w", c.Name, err)
	}
	authority, err := s.Signer(c.Issuer)
	if err = cmp.Or(err, authority.usable()); err != nil {
		return fail(err)
	}
	cas, err := parseCerts(authority.Cert)
	if err != nil {
		return fail(fmt.Errorf("%s CA: %w", c.Issuer, err))
	}
	caKey, err := parseKey(authority.Key)
	if err != nil {
		return fail(fmt.Errorf("key of %s CA: %w", c.Issuer, err))
	}
	if now.After(cas[0].NotAfter) {
		return fail(fmt.Errorf("the %s CA expired at %s: renew the CA first", c.Issuer, cas[0].NotAfter.Format(time.RFC3339)))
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

// profile is what a certificate says, in one canonical form for wanted and
// found ones: names lower-case, lists sorted and without doubles.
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

// String is the canonical line. Every value is quoted, so that no two
// profiles share one.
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
