package observe

import (
	"cmp"
	"testing"
	"time"

	"quorate.dev/quorate/internal/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/observe/observetest"
	"quorate.dev/quorate/internal/observe/probe"
	"quorate.dev/quorate/internal/topology"
	"quorate.dev/quorate/internal/workload"
)

// While nothing serves, nothing is known of the other balancer; where a kube-proxy
// still goes by quorate's is.
func TestOutsideFacts(t *testing.T) {
	o := pastObservation(t, probe.Facts{Services: map[model.Component]workload.State{model.Nginx: {Up: true}},
		ProxyPeers: []string{"127.0.0.1:8443"}})
	o.Tried = map[model.HostID]Tried{"cp1": {Past: true, Why: "refuses connections"}}
	c := assemble(o.Goal, o, time.Now())
	if h := c.Hosts["cp1"]; h.EndpointUp.Known() || !h.NameLeadsTo.Is(model.LocalBalancer) {
		t.Errorf("the endpoint is told as %v, its name as %v", h.EndpointUp, h.NameLeadsTo)
	}
	if got := o.outsideProxy(o.Goal, o.Facts["cp1"]); !got.Is("127.0.0.1:8443") {
		t.Errorf("kube-proxy: %v", got)
	}
	if got := o.outsideProxy(o.Goal, probe.Facts{ProxyPeers: []string{"127.0.0.1:8443"}}); got.Known() {
		t.Errorf("a loopback address of others counts as quorate's: %v", got)
	}
}

// Beside quorate's line somebody's own may give the name: it leads to both, and to
// quorate's as long as that stands there.
func TestWayBesideAnotherLine(t *testing.T) {
	f := probe.Facts{Server: "https://" + pastEndpoint, Resolved: []string{layout.Loopback, "192.0.2.99"}}
	for block, want := range map[string]model.WayKind{
		topology.HostsBlock(pastEndpoint, layout.Loopback, nil): model.LocalBalancer,
		topology.HostsBlock(pastEndpoint, "", nil):              model.SharedBalancer,
	} {
		f.HostsBlock = block
		o := pastObservation(t, f)
		if got := o.apiWay(o.Goal, "cp2", f); got.Or(model.Way{}).Kind != want {
			t.Errorf("with %q it goes by %v, not %v", block, got, want)
		}
	}
}

const pastEndpoint = "api.prod.example:8443"

func pastObservation(t *testing.T, f probe.Facts) *Observation {
	t.Helper()
	f.HostsBlock = cmp.Or(f.HostsBlock, topology.HostsBlock(pastEndpoint, layout.Loopback, nil))
	f.Addresses = []string{"127.0.0.1", "192.0.2.1"}
	return &Observation{Goal: observetest.Outside(t, pastEndpoint), Facts: map[model.HostID]probe.Facts{"cp1": f}}
}
