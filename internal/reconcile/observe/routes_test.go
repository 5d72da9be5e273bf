package observe

import (
	"testing"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
)

// leftBalancer is a load balancer host that was removed from the file.
var leftBalancer = []kubeapi.Departed{{Name: "lb1", Roles: []string{spec.RoleLoadBalancer}}}

// cp1 to cp3 are at 192.0.2.1 to 3. cp2 currently holds .9, and no host holds .8.
func TestRoutes(t *testing.T) {
	g := observetest.Three(t).Goal(t)
	runs := map[model.Component]service.State{model.APIServer: {Up: true}}
	o := &Observation{Goal: g, Facts: map[model.HostID]inspect.Facts{
		"cp1": {Addresses: []string{"127.0.0.1", "192.0.2.1"}, Services: runs},
		"cp2": {Addresses: []string{"127.0.0.1", "192.0.2.2", "192.0.2.9"}, Services: runs},
		"cp3": {Addresses: []string{"127.0.0.1", "192.0.2.3"}},
		"lb1": {VIPs: []string{"192.0.2.7"}},
		// A worker's report is ignored, because it would affect every route.
		"w1": {VIPs: []string{"127.0.0.1", "192.0.2.8", "192.0.2.9"}},
	}, API: APIView{Departed: leftBalancer, Nodes: map[model.HostID]kubeapi.NodeStatus{"old1": {Address: "192.0.2.5"}}}}
	o.Facts["old1"] = inspect.Facts{Services: runs}
	set := model.SetOf[model.HostID]
	for name, at := range map[string]struct {
		server          string
		resolved, peers []string
		want            model.Route
	}{
		"own by loopback": {"https://127.0.0.1:6443", nil, nil, model.Route{Kind: model.OwnServer}},
		"own by address":  {"https://192.0.2.1:6443", nil, nil, model.Route{Kind: model.OwnServer}},
		"own balancer": {"https://api.prod.example:8443", []string{"127.0.0.1"}, []string{"127.0.0.1:8443"},
			model.Route{Kind: model.LocalBalancer}},
		"another's server":   {"https://192.0.2.3:6443", nil, nil, model.Route{Kind: model.FixedServer, Backends: set("cp3")}},
		"another's, by name": {"https://api:6443", []string{"192.0.2.2"}, nil, model.Route{Kind: model.FixedServer, Backends: set("cp2")}},
		"another's balancer": {"https://192.0.2.3:8443", nil, nil,
			model.Route{Kind: model.SharedBalancer, Backends: set("cp1", "cp2", "old1"), Carriers: set("cp3")}},
		"one's that leaves": {"https://192.0.2.5:6443", nil, nil, model.Route{Kind: model.FixedServer, Backends: set("old1")}},
		"a virtual address": {"https://192.0.2.9:6443", nil, nil, model.Route{Kind: model.SharedBalancer, Backends: set("cp1", "cp2", "old1")}},
		"somebody else's":   {"https://192.0.2.8:443", nil, nil, model.Route{Kind: model.SharedBalancer, Backends: set("cp1", "cp2", "old1")}},
		"own virtual address, which the file does not name": {"https://api.prod.example:8443", []string{"192.0.2.7"}, nil,
			model.Route{Kind: model.SharedAddress}},
		"many servers": {"https://api:6443", []string{"192.0.2.2", "192.0.2.3"}, []string{"192.0.2.3:6443"},
			model.Route{Kind: model.SharedBalancer, Backends: set("cp2", "cp3")}},
		"reads an older file": {"https://192.0.2.8:6443", nil, []string{"192.0.2.3:6443"},
			model.Route{Kind: model.FixedServer, Backends: set("cp3")}},
		"still the old address": {"https://api.prod.example:8443", []string{"127.0.0.1"}, []string{"192.0.2.3:6443"},
			model.Route{Kind: model.FixedServer, Backends: set("cp3")}},
	} {
		f := o.Facts["cp1"]
		f.Server, f.Resolved, f.Peers = at.server, at.resolved, at.peers
		if got := o.apiRoute(g, "cp1", f); !got.Is(at.want) {
			t.Errorf("%s: %v, not %v", name, got, at.want)
		}
	}
	if got := o.apiRoute(g, "cp1", o.Facts["cp1"]); got.Known() || got.Why() == "" {
		t.Errorf("of no kubeconfig it makes %v", got)
	}

	for name, at := range map[string]struct {
		servers []string
		want    model.Route
	}{
		"all members": {[]string{"https://192.0.2.1:2379", "https://192.0.2.3:2379"},
			model.Route{Kind: model.EachDirectly, Backends: set("cp1", "cp3")}},
		"its own": {[]string{"https://127.0.0.1:2379"}, model.Route{Kind: model.EachDirectly, Backends: set("cp2")}},
		"own and one": {[]string{"https://127.0.0.1:2379", "https://192.0.2.1:2379"},
			model.Route{Kind: model.EachDirectly, Backends: set("cp1", "cp2")}},
		"its balancer": {[]string{"https://127.0.0.1:2378"}, model.Route{Kind: model.LocalBalancer}},
		"none":         {nil, model.Route{Kind: model.EachDirectly}},
	} {
		if got := o.etcdRoute(g, "cp2", inspect.Facts{EtcdServers: at.servers}); got != at.want {
			t.Errorf("%s: %v, not %v", name, got, at.want)
		}
	}
}

// The holder of the virtual IP is observed even if its load balancer is no longer in the file, because nodes may still use it.
func TestHeld(t *testing.T) {
	g := observetest.Three(t).Goal(t)
	on := model.Is("any")
	server := model.Host{Reached: model.Is(true), Ready: model.Is(true), Roles: model.ControlPlane}
	balancer := model.Host{Reached: model.Is(true)}
	server.Components[model.APIServer].Running = on
	balancer.Components[model.HAProxy].Running, balancer.Components[model.Keepalived].Running = on, on
	for name, at := range map[string]struct {
		addresses []string
		want      bool
	}{"held": {[]string{"192.0.2.41", "192.0.2.7"}, true}, "by nobody": {[]string{"192.0.2.41"}, false}} {
		o := &Observation{Goal: g, Facts: map[model.HostID]inspect.Facts{"cp1": {},
			"lb1": {VIPs: []string{"192.0.2.7"}, Addresses: at.addresses},
			"w1":  {VIPs: []string{"192.0.2.7"}, Addresses: []string{"192.0.2.7"}}}, API: APIView{Departed: leftBalancer}}
		c := model.New("t")
		server.EtcdVia = model.Is(model.Route{Kind: model.EachDirectly, Backends: model.SetOf[model.HostID]("cp1")})
		server.Components[model.Etcd].Running, server.Etcd.Healthy, server.Etcd.Member = on, model.Is(true), model.Is(model.Voter)
		c.Put("cp1", server)
		c.Put("lb1", balancer)
		c.Put("w1", balancer) // it also claims to be one
		o.noteVIPHeld(g, &c)
		if lb, w := c.Hosts["lb1"], c.Hosts["w1"]; len(c.Serving()) != 1 || lb.Carries() != at.want || w.Carries() {
			t.Errorf("%s: %v serve, lb1 carries the address: %v", name, c.Serving(), lb.Carries())
		}
	}
}
