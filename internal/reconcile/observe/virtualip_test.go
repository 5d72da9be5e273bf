package observe

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
)

// quorate does not take over a virtual IP that something else holds.
func TestUnmanagedVirtualIP(t *testing.T) {
	o := observetest.Three(t)
	o.File.Spec.LoadBalancer = spec.LoadBalancer{Kind: spec.BuiltinBalancer, VIP: &spec.VIP{Address: "192.0.2.100/24",
		VRID: 100, AdvertMilliseconds: 200}}
	g := o.Goal(t)
	f := inspect.Facts{Addresses: []string{"192.0.2.11", "192.0.2.100"}}
	if why := unmanagedVIP(g, g.Hosts["cp1"], f).Error(); !strings.Contains(why, "already has the virtual IP 192.0.2.100") {
		t.Errorf("held by others: %q", why)
	}
	for name, seen := range map[string]map[model.Component]service.State{
		"quorate-lb":           {model.Balancer: {Installed: true}},
		"a retired Keepalived": {model.Keepalived: {PID: 7}},
	} {
		f.Services = seen
		if why := unmanagedVIP(g, g.Hosts["cp1"], f).Error(); why != "" {
			t.Errorf("held by %s: %q", name, why)
		}
	}
}
