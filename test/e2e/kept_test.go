//go:build lab

package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/ops/status"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
)

// textfiles is a directory whose name a shell could misinterpret.
const textfiles = "/var/lib/it's $node exporter"

// rounds runs the maintenance service on the hosts now, without waiting for the timer.
func (c *cluster) rounds(t *testing.T, hosts ...string) {
	for _, h := range hosts {
		c.on(t, h, `systemctl start quorate-keep || true`)
	}
}

func (c *cluster) kept(t *testing.T) (s status.Status) {
	t.Helper()
	if err := json.Unmarshal([]byte(run(t, c.dir, "status", "-o", "json", "-f", c.File).out), &s); err != nil {
		t.Fatal(err)
	}
	return s
}

func (c *cluster) keepsCertificates(t *testing.T) {
	cas := c.authorities(t)
	const pids = `pidof etcd kube-apiserver`
	before := c.on(t, "cp1", pids)
	for _, h := range c.of("") {
		c.on(t, h, `systemctl stop quorate-keep.timer quorate-keep`)
		c.redate(t, h, cas, func(x *x509.Certificate) {
			x.NotBefore, x.NotAfter = time.Now().AddDate(-1, 0, 0), time.Now().AddDate(0, 0, 3)
		}, "/etc/kubernetes")
		c.on(t, h, `systemctl try-restart kubelet; sleep 3
for s in 0.05 0.08 0.11 0.14 0.2; do timeout -s KILL $s /opt/quorate/quorate keep; done; systemctl start quorate-keep.timer`)
	}
	eventually(t, "all certificates are new, and shown", func() error {
		c.rounds(t, c.of("")...)
		s := c.kept(t)
		for _, cert := range s.Certificates {
			if cert.Days < 360 {
				return fmt.Errorf("%+v\n%q", cert, s.Notes)
			}
		}
		if notes := strings.Join(s.Notes, "\n"); strings.Contains(notes, "quorate keep") || !s.Healthy {
			return fmt.Errorf("%s\n%q", notes, s.Problems)
		}
		return nil
	})
	for _, h := range without(c.of(""), "etcd1") {
		if end := c.served(t, h, "10250").NotAfter; time.Until(end) < 360*24*time.Hour {
			t.Errorf("the kubelet of %s shows a certificate that ends at %s", h, end)
		}
	}
	if c.on(t, "cp1", pids) != before {
		t.Error("etcd or the API server has restarted")
	}
	c.settles(t)
	t.Log(c.on(t, "cp1", `journalctl -q -u quorate-keep | tail -n 20`), "\n", run(t, c.dir, "status", "-f", c.File).out)
}

func (c *cluster) noTimer(t *testing.T) {
	t.Helper()
	for _, h := range c.of("") {
		c.hasNone(t, h, `find /etc/systemd /etc/quorate /run/quorate-keep "$1" -name 'quorate-keep*' -o -name 'keep*' -o -name '*.prom'
systemctl list-units -a --no-legend 'quorate-keep*'; grep -rls aws_secret /var/lib/quorate/kept; true`, textfiles)
	}
}

// redate reissues every certificate from these CAs under the given paths, including those in kubeconfigs, with new dates.
func (c *cluster) redate(t *testing.T, host string, cas []tls.Certificate, dates func(*x509.Certificate), paths ...string) {
	t.Helper()
	end := func(text string) string {
		cert := pkitest.Parse(t, []byte(text))
		for _, ca := range cas {
			if !cert.IsCA && cert.CheckSignatureFrom(ca.Leaf) == nil {
				dates(cert)
				return string(pkitest.Sign(t, cert, ca.Leaf, ca.PrivateKey))
			}
		}
		return string(pki.PEM(cert))
	}
	const key = `client-certificate-data"?: *"?`
	plain, embedded := regexp.MustCompile(`(?s)-----BEGIN CERTIFICATE.*?END CERTIFICATE-----\n`), regexp.MustCompile(key+`([\w+/=]+)`)
	for file := range strings.FieldsSeq(c.on(t, host, `grep -rlE 'BEGIN CERTIFICATE|`+key+`' "$@"`, paths...)) {
		text := plain.ReplaceAllStringFunc(c.on(t, host, `cat "$1"`, file)+"\n", end)
		text = embedded.ReplaceAllStringFunc(text, func(line string) string {
			data := embedded.FindStringSubmatch(line)[1]
			cert, err := base64.StdEncoding.DecodeString(data)
			if err != nil {
				t.Fatal(err)
			}
			return strings.TrimSuffix(line, data) + base64.StdEncoding.EncodeToString([]byte(end(string(cert))))
		})
		c.pipe(t, host, text, `cat >"$1"`, file)
	}
}

// authorities returns the CAs at kubeadm's paths.
func (c *cluster) authorities(t *testing.T) (cas []tls.Certificate) {
	t.Helper()
	for _, name := range []string{"ca", "etcd/ca", "front-proxy-ca"} {
		cas = append(cas, c.authority(t, "cp1", "/etc/kubernetes/pki/"+name, ".crt", ".key"))
	}
	return cas
}

func (c *cluster) authority(t *testing.T, host, stem, cert, key string) tls.Certificate {
	t.Helper()
	both := []byte(c.on(t, host, `cat "$@"`, stem+cert, stem+key))
	pair, err := tls.X509KeyPair(both, both)
	if err != nil {
		t.Fatal(err)
	}
	return pair
}
