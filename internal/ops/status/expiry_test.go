package status

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/testenv"
)

// resigned returns a CA certificate with the same name and key that was signed yesterday, and expires in the given number of days.
func resigned(ca pki.Signer, days int) []byte {
	pair := testenv.Must(tls.X509KeyPair(ca.Cert, ca.Key))
	c := pair.Leaf
	c.NotBefore, c.NotAfter = now.AddDate(0, 0, min(days, 0)-1), now.AddDate(0, 0, days)
	return pki.PEM(&x509.Certificate{Raw: testenv.Must(x509.CreateCertificate(rand.Reader, c, c, c.PublicKey, pair.PrivateKey))})
}

// leaf returns a certificate with the given lifetime and remaining days.
func leaf(of pki.Shared, lifetime, left int) []byte {
	cert, _, err := pki.Issue(of, pki.Cert{Issuer: pki.KubernetesCA, CommonName: "x", Client: true, Days: lifetime},
		now.AddDate(0, 0, left-lifetime))
	return testenv.Must(cert, err)
}

func edit(o *observe.Observation, id model.HostID, change func(*inspect.Facts)) {
	f := o.Facts[id]
	change(&f)
	o.Facts[id] = f
}

// expect checks the one line that status prints below its summary; "" means none.
func expect(t *testing.T, s Status, want string) {
	t.Helper()
	lines := len(s.Problems) + len(s.Notes)
	if !strings.Contains(s.Text(), want) || lines != min(len(want), 1) || s.Healthy != (want == "" || strings.HasPrefix(want, "note")) {
		t.Errorf("want %q, got healthy: %v\n%s", want, s.Healthy, s.Text())
	}
}

func TestCAExpiry(t *testing.T) {
	for _, c := range []struct {
		ca   pki.CA
		days int
		want string
	}{
		{pki.KubernetesCA, 181, ""},
		{pki.KubernetesCA, 170, "note: the kubernetes CA (/etc/kubernetes/pki/ca.crt) expires on 2027-05-10 (in 170 days); " +
			"run `quorate rotate ca --extend`"},
		{pki.EtcdCA, 5, "AT RISK: the etcd CA (/etc/kubernetes/pki/etcd/ca.crt) expires on 2026-11-26 (in 5 days)"},
		{pki.FrontProxyCA, -1, "DOWN: the front-proxy CA (/etc/kubernetes/pki/front-proxy-ca.crt) expired on 2026-11-20"},
	} {
		o := observation(t)
		cert := resigned(testenv.Must(shared.Signer(c.ca)), c.days)
		for _, id := range []model.HostID{"cp1", "cp2", "cp3"} {
			o.Facts[id].Files[c.ca.Path(o.Goal.Layout.PKI)] = cert
		}
		s := Of(o, nil, "", now)
		expect(t, s, c.want)
		if first := nearest(s.watched())[0]; first[1] != c.ca.Name() {
			t.Errorf("the first to expire is %q, want %s", first, c.ca.Name())
		}
	}
}

func TestOtherExpiry(t *testing.T) {
	foreign := testenv.Must(pki.NewShared(pki.Options{Now: func() time.Time { return now.AddDate(-2, 0, 0) }}))
	kubelet := func(lifetime, left int) func(*inspect.Facts) {
		return func(f *inspect.Facts) { f.ReadKubelet(leaf(shared, lifetime, left), now) }
	}
	trusts := func(bundle ...[]byte) func(*inspect.Facts) {
		return func(f *inspect.Facts) {
			f.Trusted = map[string][]byte{"/k/kubelet.conf": append(bundle[0], bundle[1]...)}
		}
	}
	for _, c := range []struct {
		change func(*inspect.Facts)
		want   string
	}{
		{kubelet(365, 40), ""},
		{kubelet(2, 1), ""},
		{kubelet(365, 20), "AT RISK: w1: the kubelet's client certificate expires on 2026-12-11 (in 20 days); the kubelet should have"},
		{kubelet(365, -3), "DOWN: w1: the kubelet's client certificate expired on 2026-11-18; run `quorate apply`"},
		{func(f *inspect.Facts) { f.KubeletServing = leaf(shared, 365, 9) }, "AT RISK: w1: the kubelet's serving certificate expires"},
		{func(f *inspect.Facts) { f.KubeVIP.Client = leaf(shared, 365, 9) }, "AT RISK: w1: the client certificate that kube-vip uses expires"},
		{func(f *inspect.Facts) { f.KubeletEmbedded = leaf(shared, 365, 80) }, "note: w1: the client certificate in /etc/kubernetes/kubelet"},
		{func(f *inspect.Facts) { f.Personal = map[string][]byte{"/c": leaf(shared, 365, 3)} }, "note: w1: the client certificate in /c expires"},
		{func(f *inspect.Facts) { f.Personal = map[string][]byte{"/c": leaf(foreign, 365, 3)} }, ""},
		{trusts(resigned(shared.CA, 10), foreign.CA.Cert), "AT RISK: w1: the outdated copy of the CA in /k/kubelet.conf expires on 2026-12-01"},
		{trusts(resigned(shared.CA, 10), shared.CA.Cert), ""},
	} {
		o := observation(t)
		edit(o, "w1", c.change)
		expect(t, Of(o, nil, "", now), c.want)
	}
}

func TestUnmanagedEtcdClientExpiry(t *testing.T) {
	o := observation(t)
	o.Goal.Layout.PKI.EtcdClient.Cert = "/etc/etcd/client.pem"
	o.Facts["cp2"].Files["/etc/etcd/client.pem"] = leaf(shared, 3650, 60)
	expect(t, Of(o, nil, "", now), "note: cp2: the API server's client certificate for etcd (/etc/etcd/client.pem) expires on 2027-01-20")
}

// The date that the note names is one on which apply does renew.
func TestLeavesAreReportedBeforeTheyAreDue(t *testing.T) {
	o := observation(t)
	s := Of(o, nil, "", now.AddDate(0, 0, 200))
	if !s.Healthy || !strings.Contains(s.Text(), "note: cp1, cp2, cp3: the certificates apiserver, ") ||
		!strings.Contains(s.Text(), "expire on 2027-08-13 (in 65 days); run quorate apply on or after 2027-07-15") {
		t.Error(s.Text())
	}
	if s = Of(o, nil, "", time.Date(2027, 7, 15, 0, 0, 0, 0, time.UTC)); !s.due("cp1") || len(s.Notes) != 1 {
		t.Error(s.Text())
	}
}

func TestBackups(t *testing.T) {
	problem := func(text string) func(*inspect.Facts) {
		return func(f *inspect.Facts) { f.Agent.Report.Problems = []string{text} }
	}
	for _, c := range []struct {
		age    time.Duration // of the only snapshot, which is on cp1
		change func(*inspect.Facts)
		want   string
	}{
		{6 * time.Hour, func(*inspect.Facts) {}, ""},
		{7 * time.Hour, func(*inspect.Facts) {}, "AT RISK: the newest scheduled snapshot is from 2026-11-21 05:00Z, but one is due every 6 h"},
		{time.Hour, problem("could not save a snapshot: no space"), "AT RISK: cp2: the maintenance timer could not save a snapshot: no space"},
		{time.Hour, problem("could not upload /a.db: 403"), "AT RISK: cp2: the maintenance timer could not upload /a.db: 403"},
		{time.Hour, problem("could not query its API server: EOF"), "note: cp2: last maintenance run: could not query"},
		{time.Hour, func(f *inspect.Facts) { f.Agent.Timer.Valid = false }, "AT RISK: cp2: the maintenance timer is disabled"},
		{time.Hour, func(f *inspect.Facts) { f.Agent.Report.At = now.Add(-time.Hour) }, "AT RISK: cp2: the maintenance timer has not reported"},
		{time.Hour, func(f *inspect.Facts) { f.Agent.Report, f.Agent.Installed = agent.Report{}, now }, ""},
		{time.Hour, func(f *inspect.Facts) { f.Agent.Report, f.Agent.Installed = agent.Report{}, now.Add(-time.Hour) },
			"AT RISK: cp2: the maintenance timer has never reported a run"},
		{7 * time.Hour, func(f *inspect.Facts) { f.Err = errors.New("no route") }, "UNKNOWN: cp2 could not be queried"},
	} {
		o := observation(t)
		for _, id := range o.IDs() {
			edit(o, id, func(f *inspect.Facts) {
				f.Agent = inspect.Agent{Timer: model.Installed{Digest: "x", Valid: true}, Report: agent.Report{At: now}}
			})
		}
		edit(o, "cp1", func(f *inspect.Facts) { f.Agent.Report.Snapshot.At = now.Add(f.Offset - c.age) })
		edit(o, "cp2", c.change)
		expect(t, Of(o, nil, "", now), c.want)
	}
}
