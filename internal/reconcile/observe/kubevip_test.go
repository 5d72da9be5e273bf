package observe

import (
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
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
		(&Observation{Goal: g, Facts: test.facts}).kubeVIP(g, &c)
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
	if (&Observation{Goal: g, Facts: hostFacts{"cp1": proxied}}).kubeVIP(g, &c); c.KubeVIP.Address != "" {
		t.Errorf("in front of a proxy: %+v", c.KubeVIP)
	}
	if (&Observation{Goal: g, Facts: facts}).kubeVIP(g, &c); c.KubeVIP.Address != "192.0.2.100" {
		t.Errorf("%+v", c.KubeVIP)
	}
}
