package component_test

import (
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/component/componenttest"
)

// quorate-lb holds the virtual IP on load balancer hosts, or else on control plane nodes, and has the capabilities for that only there.
func TestVirtualRouter(t *testing.T) {
	shared := twoBalancers(func(lb *spec.LoadBalancer) { lb.Kind = spec.BuiltinBalancer })
	shared.EtcdCluster, shared.BalancerSum = "cdf818194e3a8c32", "0123"
	alone := shared
	alone.EtcdMembers = shared.APIServers
	alone.LoadBalancers, alone.Self, alone.Spec.ControlPlaneEndpoint = nil, shared.APIServers[0], "api.t.example:8443"
	for name, in := range map[string]component.Inputs{"lb2": shared, "cp2": alone} {
		s := mustRender(t, component.Balancer, in)
		f, parseErr := config.Parse([]byte(rendered(s)))
		if parseErr != nil || len(f.VIPs) != 1 || !component.Table[model.Balancer].On(in) {
			t.Fatalf("%s: %+v, %v", name, f, parseErr)
		}
		componenttest.Golden(t, "quorate-lb.vip."+name+".txt", string(s.Rendered()[0].Content)+string(s.Rendered()[1].Content))
		if v := f.VIPs[0]; v.Advert.Std() != 100*time.Millisecond || v.Preempt || len(v.Peers) == 0 {
			t.Errorf("%s: %+v", name, v)
		}
	}
	node := shared
	node.Self, node.EtcdMembers, node.Spec.ControlPlaneEndpoint = shared.APIServers[0], shared.APIServers, "api.t.example:8443"
	s := mustRender(t, component.Balancer, node)
	if text := rendered(s); strings.Contains(text, "vips:") || strings.Contains(s.Unit, "CAP_NET_ADMIN") ||
		strings.Contains(text, "192.0.2.100") {
		t.Errorf("a control plane behind load balancers:\n%s%s", text, s.Unit)
	}
	multicast := twoBalancers(func(lb *spec.LoadBalancer) { lb.Kind, lb.VIP.Multicast = spec.BuiltinBalancer, true })
	multicast.BalancerSum = "0123"
	s = mustRender(t, component.Balancer, multicast)
	if text := rendered(s); strings.Contains(text, "peers:") {
		t.Errorf("multicast has peers:\n%s", text)
	}
}
