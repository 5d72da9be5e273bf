package observe

import (
	"cmp"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestSourceOfKubeVIP(t *testing.T) {
	const vip = "192.0.2.100"
	setup := observetest.Three(t)
	setup.File.Spec.LoadBalancer = spec.LoadBalancer{Kind: spec.ExternalBalancer}
	pod := func(address string, running bool) inspect.Facts {
		return inspect.Facts{EndpointAt: []string{vip}, KubeVIP: inspect.KubeVIP{Manifests: map[string]string{address: "/m"}, Running: running}}
	}
	type hosts = map[model.HostID]inspect.Facts
	for name, test := range map[string]struct {
		port  string
		facts hosts
		want  model.HostID
	}{
		"a running pod is preferred": {"6443", hosts{"cp1": pod(vip, false), "cp2": pod(vip, true)}, "cp2"},
		"the endpoint's name":        {"6443", hosts{"cp1": pod("api.example.com", true)}, "cp1"},
		"another address":            {"6443", hosts{"cp1": pod("192.0.2.101", true)}, ""},
		"a worker is not trusted":    {"6443", hosts{"w1": pod(vip, true)}, ""},
		"a proxy's port":             {"8443", hosts{"cp1": pod(vip, true)}, ""},
	} {
		setup.File.Spec.ControlPlaneEndpoint = "api.example.com:" + test.port
		g := setup.Goal(t)
		c := model.New("t")
		for id := range test.facts {
			c.Put(id, model.Host{Reached: model.Is(true)})
		}
		(&Observation{Goal: g, Facts: test.facts}).kubeVIP(g, &c, time.Now())
		if c.KubeVIP.Source != test.want {
			t.Errorf("%s: %+v", name, c.KubeVIP)
		}
	}
}

// With kind local, only clients outside the cluster use kube-vip's address, and the file does not have it.
func TestKubeVIPBesideLoopback(t *testing.T) {
	g := observetest.Three(t).Goal(t)
	g.File.Spec.LoadBalancer.Kind, g.Base.Spec.LoadBalancer.Kind = spec.LocalBalancer, spec.LocalBalancer
	c := model.New("t")
	c.Put("cp1", model.Host{Reached: model.Is(true)})
	facts := map[model.HostID]inspect.Facts{"cp1": {KubeVIP: inspect.KubeVIP{Manifests: map[string]string{"192.0.2.100": "/m"}}}}
	proxied := facts["cp1"]
	proxied.KubeVIP.Port = "8443"
	if (&Observation{Goal: g, Facts: hostFacts{"cp1": proxied}}).kubeVIP(g, &c, time.Now()); c.KubeVIP.Address != "" {
		t.Errorf("in front of a proxy: %+v", c.KubeVIP)
	}
	if (&Observation{Goal: g, Facts: facts}).kubeVIP(g, &c, time.Now()); c.KubeVIP.Address != "192.0.2.100" {
		t.Errorf("%+v", c.KubeVIP)
	}
}

func TestExpiredKubeVIP(t *testing.T) {
	const vip = "192.0.2.100"
	g, now, keys := observetest.Three(t).Goal(t), time.Now(), pkitest.Keys(t)
	g.File.Spec.LoadBalancer.Kind, g.Base.Spec.LoadBalancer.Kind = spec.LocalBalancer, spec.LocalBalancer
	o, c := Observation{Goal: g, Facts: hostFacts{}}, model.New("t")
	for id, pod := range map[model.HostID]struct {
		days      int
		addresses []string
	}{"cp1": {400, []string{vip}}, "cp2": {400, nil}, "cp3": {350, nil}} {
		cert, _ := pkitest.Issue(t, keys, pki.Cert{Issuer: pki.KubernetesCA, CommonName: "admin", Client: true}, now.AddDate(0, 0, -pod.days))
		c.Put(id, model.Host{Reached: model.Is(true)})
		o.Facts[id] = inspect.Facts{Addresses: pod.addresses,
			KubeVIP: inspect.KubeVIP{Manifests: map[string]string{vip: "/m"}, Running: true, Client: cert}}
	}
	o.kubeVIP(g, &c, now)
	if got := model.Join(c.Announcing(c.IDs()), " "); got != "cp1 cp3" {
		t.Errorf("the address can be on %s, want its holder and the node with a valid certificate", got)
	}
}

func TestStaleKubeVIP(t *testing.T) {
	g, now := observetest.Three(t).Goal(t), time.Now()
	g.File.Spec.LoadBalancer.Kind, g.Base.Spec.LoadBalancer.Kind = spec.LocalBalancer, spec.LocalBalancer
	old := pkitest.Keys(t)
	both := testenv.Must(old.AdvanceCA(model.KubernetesCA, 1, 0, now))
	switched := testenv.Must(both.AdvanceCA(model.KubernetesCA, 2, 0, now))
	issue := func(keys pki.Shared, daysAgo int) []byte {
		cert, _ := pkitest.Issue(t, keys, pki.Cert{Issuer: pki.KubernetesCA, CommonName: "admin", Client: true}, now.AddDate(0, 0, -daysAgo))
		return cert
	}
	fresh, aged, due := issue(old, 0), issue(old, 100), issue(old, 350)
	type conf struct{ cas, client []byte }
	for name, test := range map[string]struct {
		keys            pki.Shared
		mounted, onHost conf
		path            string // the default is admin.conf
		alone, pending  bool   // pending means that the host's certificates are about to be issued
		want            bool
	}{
		"unchanged":              {keys: old, mounted: conf{old.CA.Cert, fresh}, onHost: conf{old.CA.Cert, fresh}},
		"renewed early":          {keys: old, mounted: conf{old.CA.Cert, aged}, onHost: conf{old.CA.Cert, fresh}},
		"due and renewed":        {keys: old, mounted: conf{old.CA.Cert, due}, onHost: conf{old.CA.Cert, fresh}, want: true},
		"due and to be renewed":  {keys: old, mounted: conf{old.CA.Cert, due}, onHost: conf{old.CA.Cert, due}, pending: true, want: true},
		"due, and the only one":  {keys: old, mounted: conf{old.CA.Cert, due}, onHost: conf{old.CA.Cert, fresh}, alone: true},
		"due, and nobody renews": {keys: old, mounted: conf{old.CA.Cert, due}, onHost: conf{old.CA.Cert, due}, pending: true, path: "super"},
		"lacks the new CA":       {keys: both, mounted: conf{old.CA.Cert, fresh}, onHost: conf{both.CA.Cert, fresh}, alone: true, want: true},
		"has both CAs":           {keys: both, mounted: conf{both.CA.Cert, fresh}, onHost: conf{both.CA.Cert, fresh}},
		"client of the old CA": {keys: switched, mounted: conf{both.CA.Cert, fresh}, onHost: conf{both.CA.Cert, fresh}, path: "super",
			want: true},
		"a file of its own": {keys: switched, mounted: conf{old.CA.Cert, fresh}, path: "own"},
	} {
		at := cmp.Or(test.path, "admin")
		f := inspect.Facts{KubeVIP: inspect.KubeVIP{Manifests: map[string]string{"192.0.2.100": "/m"}, Running: true, Kubeconfig: at,
			CAs: test.mounted.cas, Client: test.mounted.client}, Files: map[string][]byte{"admin": test.onHost.client},
			Personal: map[string][]byte{"super": test.onHost.client}, Trusted: map[string][]byte{at: test.onHost.cas}}
		o, c := Observation{Goal: g, Shared: &test.keys, Facts: hostFacts{}}, model.New("t")
		for _, id := range []model.HostID{"cp1", "cp2"}[:2-model.Ordinal(test.alone)] {
			h := model.Host{Reached: model.Is(true), Certs: g.Want.At(id).Certs}
			if test.pending {
				h.Certs = model.NotInstalled()
			}
			c.Put(id, h)
			o.Facts[id] = f
		}
		if o.kubeVIP(g, &c, now); c.Hosts["cp1"].KubeVIP.Stale != test.want {
			t.Errorf("%s: %+v", name, c.Hosts["cp1"].KubeVIP)
		}
		if got, want := f.KubeVIPToReissue(&test.keys), name == "client of the old CA"; (got == at) != want {
			t.Errorf("%s: the kubeconfig to reissue is %q", name, got)
		}
	}
}
