package step_test

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
)

// outsideScenes switch a cluster to an external load balancer, and back.
var outsideScenes = []scene{
	{name: "nginx-to-outside", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", ways: steptest.Outside},
	{name: "nginx-to-outside-grows", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1 w2", ways: steptest.Outside},
	{name: "nginx-to-outside-one-not", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", ways: steptest.Outside,
		then: []string{"unreached w1"}},
	{name: "nginx-to-outside-most-not", made: "cp1 cp2 cp3|w1 w2 w3 w4", file: "cp1 cp2 cp3|w1 w2 w3 w4", ways: steptest.Outside,
		then: []string{"unreached cp1 cp2 cp3 w1 w2"}},
	{name: "nginx-to-outside-one-dead", made: "cp1 cp2 cp3|w1 w2", file: "cp1 cp2 cp3|w1 w2", ways: steptest.Outside,
		then: []string{"dead w2"}},
	{name: "nginx-to-outside-one-lost-midway", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", ways: steptest.Outside,
		then: []string{"named cp1", "unreached w1"}},
	{name: "nginx-to-outside-kubelet-differs", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", ways: steptest.Outside,
		then: []string{"running w1 kubelet"}},
	{name: "nginx-to-outside-nothing-serves", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", ways: steptest.Outside,
		then: []string{"unreached cp1 cp2 cp3 w1", "stopped cp1 etcd", "stopped cp2 etcd", "stopped cp3 etcd"}},
	{name: "outside-to-nginx", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", was: steptest.Outside},
	{name: "builtin-to-outside", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", was: steptest.Builtin, ways: steptest.Outside},
	{name: "outside-to-builtin", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", was: steptest.Outside, ways: steptest.Builtin},
	{name: "haproxy-to-outside", made: "cp1 cp2 cp3|lb1 lb2 w1", file: "cp1 cp2 cp3|lb1 lb2 w1", was: steptest.HAProxy,
		ways: steptest.Outside},
	{name: "haproxy-to-outside-alone", made: "cp1 cp2 cp3|lb1 lb2 w1", file: "cp1 cp2 cp3|w1", was: steptest.HAProxy,
		ways: steptest.Outside},
	{name: "haproxy-to-outside-one-not", made: "cp1 cp2 cp3|lb1 lb2 w1", file: "cp1 cp2 cp3|w1", was: steptest.HAProxy,
		ways: steptest.Outside, then: []string{"unreached cp2"}},
	{name: "outside-to-haproxy", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|lb1 lb2 w1", was: steptest.Outside, ways: steptest.HAProxy},
	{name: "kubeadm-to-outside", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", was: steptest.Kubeadm, ways: steptest.KubeadmNamed},
	{name: "kubeadm-to-outside-proxy-stays", made: "cp1|w1", file: "cp1|w1", was: steptest.Kubeadm, ways: steptest.KubeadmNamed,
		then: []string{"named cp1"}},
	{name: "outside-to-kubeadm", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", was: steptest.KubeadmNamed, ways: steptest.Kubeadm},
}

// outsideHappens applies an event that is specific to external load balancers.
func outsideHappens(c *model.Cluster, words []string) {
	for _, id := range words[1:] {
		c.Edit(model.HostID(id), func(h *model.Host) {
			switch words[0] {
			case "unreached": // when bypassing quorate's load balancers
				h.EndpointUp = model.Is(false).Because("refuses connections")
			case "named": // it has already switched
				digest, _, _ := strings.Cut(h.System.Or(model.Installed{}).Digest, " ")
				h.NameResolvesTo, h.System = model.Is(model.NoRoute), model.Valid(digest+" none")
			case "kube-vip":
				h.KubeVIP = model.KubeVIPPod{Installed: true, Running: true}
				c.KubeVIP = model.KubeVIP{Address: "192.0.2.100", Source: model.HostID(words[1]), Holder: model.HostID(words[1])}
			case "stale-kube-vip":
				h.KubeVIP.Stale = true
			case "expired-kube-vip":
				h.KubeVIP.Expired = true
			default:
				panic(words[0])
			}
		})
	}
}

// While a node cannot reach the endpoint without quorate's load balancers, the whole plan is blocked. If other nodes have already
// switched, that node keeps its load balancer.
func TestOutsideUnreached(t *testing.T) {
	for _, s := range outsideScenes {
		if !strings.HasSuffix(s.name, "-not") {
			continue
		}
		if p := s.plan(); len(p.Stages) > 0 || len(p.Blocked) == 0 {
			t.Errorf("%s: %s", s.name, p.Text())
		}
	}
	w := steptest.WantBy(steptest.Outside, "cp1 cp2 cp3", "w1")
	c := start(steptest.Builtin, "cp1 cp2 cp3", "w1", w)
	outsideHappens(&c, []string{"named", "cp1"})
	outsideHappens(&c, []string{"unreached", "w1"})
	next, _ := plan.Next(c, w, step.Rules(), nil)
	waits := false
	for _, s := range next.Steps {
		if a := s.About(); a.Host == "w1" {
			waits = a.Kind == "reach-endpoint"
			if !waits {
				t.Errorf("w1 does not reach the endpoint and gets: %s", a.Title)
			}
		}
	}
	if !waits {
		t.Error("nothing waits for w1")
	}
}

// An adopted kubelet stays with quorate's load balancer.
func TestOutsideFound(t *testing.T) {
	w := steptest.WantBy(steptest.Outside, "cp1 cp2 cp3", "w1")
	c := start(steptest.Local, "cp1 cp2 cp3", "w1", w)
	c.Edit("w1", func(h *model.Host) { h.Origin = model.FoundPods })
	p := plan.Make(c, w, step.Rules())
	if text := p.Text(); len(p.Blocked) == 0 || !strings.Contains(text, "restore loadBalancer.kind") {
		t.Error(text)
	}
}

func TestRestartingKubeletKeepsItsExternalRoute(t *testing.T) {
	want := steptest.WantBy(steptest.Outside, "cp1 cp2 cp3", "w1")
	have := want.Clone()
	have.Edit("w1", func(h *model.Host) {
		h.Via = model.Is(model.Route{Kind: model.FixedServer, Backends: model.SetOf[model.HostID]("cp1")})
		h.Components[model.Kubelet].Running = model.Is("older")
	})
	for _, st := range plan.Make(have, want, step.Rules()).Stages {
		for _, s := range st.Steps {
			if s.About().Kind == "run-kubelet" {
				if err := honest(s, have); err != nil {
					t.Error(err)
				}
				return
			}
		}
	}
	t.Error("the plan does not restart the kubelet")
}

// The endpoint keeps its name, so nothing but a restart ends the kubelet's connection to the external load balancer.
func TestAdoptedKubeletLeavesANamedLoadBalancer(t *testing.T) {
	p := scene{made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", was: steptest.KubeadmNamed, ways: steptest.KubeadmBuiltin, adopted: true}.plan()
	if !strings.Contains(p.Text(), "point the kubelet to the endpoint") {
		t.Error(p.Text())
	}
}
