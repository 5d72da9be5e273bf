package observe

import (
	"cmp"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
)

// While nothing is serving, the state of the external load balancer is unknown. A kube-proxy that still uses quorate's is known.
func TestOutsideFacts(t *testing.T) {
	o := pastObservation(t, inspect.Facts{Services: map[model.Component]service.State{model.Nginx: {Up: true}},
		ProxyPeers: []string{"127.0.0.1:8443"}})
	o.Tried = map[model.HostID]Tried{"cp1": {Past: true, Why: "refuses connections"}}
	c := assemble(o.Goal, o, time.Now())
	if h := c.Hosts["cp1"]; h.EndpointUp.Known() || !h.NameResolvesTo.Is(model.LocalBalancer) {
		t.Errorf("the endpoint is told as %v, its name as %v", h.EndpointUp, h.NameResolvesTo)
	}
	if got := o.outsideProxy(o.Goal, o.Facts["cp1"]); !got.Is("127.0.0.1:8443") {
		t.Errorf("kube-proxy: %v", got)
	}
	if got := o.outsideProxy(o.Goal, inspect.Facts{ProxyPeers: []string{"127.0.0.1:8443"}}); got.Known() {
		t.Errorf("a loopback address of others counts as quorate's: %v", got)
	}
}

// A manual entry for the name may exist besides quorate's. The name then resolves to both, and quorate's entry determines the route.
func TestRouteBesideAnotherLine(t *testing.T) {
	f := inspect.Facts{Server: "https://" + pastEndpoint, Resolved: []string{layout.Loopback, "192.0.2.99"}}
	for block, want := range map[string]model.RouteKind{
		topology.HostsBlock(pastEndpoint, layout.Loopback, nil): model.LocalBalancer,
		topology.HostsBlock(pastEndpoint, "", nil):              model.SharedBalancer,
	} {
		f.HostsBlock = block
		o := pastObservation(t, f)
		if got := o.apiRoute(o.Goal, "cp2", f); got.Or(model.Route{}).Kind != want {
			t.Errorf("with %q it goes by %v, not %v", block, got, want)
		}
	}
}

const pastEndpoint = "api.prod.example:8443"

func pastObservation(t *testing.T, f inspect.Facts) *Observation {
	t.Helper()
	f.HostsBlock = cmp.Or(f.HostsBlock, topology.HostsBlock(pastEndpoint, layout.Loopback, nil))
	f.Addresses = []string{"127.0.0.1", "192.0.2.1"}
	return &Observation{Goal: observetest.Outside(t, pastEndpoint), Facts: map[model.HostID]inspect.Facts{"cp1": f}}
}
