package adopt

import (
	"cmp"
	"crypto/x509"
	"net"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
)

// Certificate is a certificate on a host.
type Certificate struct {
	Host     string    `json:"host"`
	Path     string    `json:"path"`
	Subject  string    `json:"subject"`
	Issuer   string    `json:"issuer"`
	SANs     []string  `json:"sans"`
	Key      string    `json:"key"`
	NotAfter time.Time `json:"notAfter"`
	Days     int       `json:"daysLeft"`
	CA       bool      `json:"ca"`
	HasKey   bool      `json:"hasKey"` // its key is on the host; always true for kubeconfigs
}

func sansOf(c *x509.Certificate) []string {
	others := slices.Concat(lists.Map(c.IPAddresses, net.IP.String), lists.Map(c.URIs, (*url.URL).String), c.EmailAddresses)
	return append(append([]string{}, c.DNSNames...), others...)
}

// keyNames returns the paths at which a certificate's key is conventionally stored.
func keyNames(cert string) []string {
	base := strings.TrimSuffix(cert, path.Ext(cert))
	return []string{base + ".key", base + "-key.pem", cert}
}

func (m Machine) certificates(now time.Time) (out []Certificate) {
	for at, text := range m.Seen.Certs {
		c, err := pki.First(text)
		if err != nil {
			continue // a kubeconfig without an embedded certificate
		}
		hasKey := strings.HasSuffix(at, ".conf") || at == m.Seen.Flag("kube-apiserver", "etcd-cafile") && m.Seen.EtcdCAKey != "" ||
			slices.ContainsFunc(keyNames(at), func(key string) bool { return slices.Contains(m.Seen.Keys, key) })
		out = append(out, Certificate{Host: m.Name, Path: at, Subject: c.Subject.String(), Issuer: c.Issuer.String(), SANs: sansOf(c),
			Key: pki.AlgorithmOf(c.PublicKey), NotAfter: c.NotAfter.UTC(), Days: int(c.NotAfter.Sub(now).Hours() / 24),
			CA: pki.IsCA(c), HasKey: hasKey})
	}
	slices.SortFunc(out, func(a, b Certificate) int { return cmp.Compare(a.Path, b.Path) })
	return out
}
