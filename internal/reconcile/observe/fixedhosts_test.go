package observe

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/lists"
)

type hostFacts = map[model.HostID]inspect.Facts

// keepalived is a control plane node with Keepalived, and a proxy on a port.
func keepalived(port string, addresses ...string) inspect.Facts {
	return inspect.Facts{Keepalived: true, Listeners: []inspect.Listener{{Port: port}}, Addresses: addresses}
}

func TestClientsOfSeveralHosts(t *testing.T) {
	const vip, events = "192.0.2.100", "https://192.0.2.1:2383 https://192.0.2.2:2383 https://192.0.2.77:2383"
	for name, c := range map[string]struct {
		facts      hostFacts
		urls, want string
	}{
		"Keepalived": {facts: hostFacts{"cp1": keepalived("8443", vip), "cp2": keepalived("8443"), "cp3": keepalived("80"),
			"w1": keepalived("8443")}, want: "only cp1, cp2 can hold the virtual IP of the endpoint 192.0.2.100:8443"},
		"Keepalived for another address": {facts: hostFacts{"cp1": keepalived("8443", "192.0.2.101")}},
		"a pod with the endpoint": {facts: hostFacts{"w1": {PodServers: [][]string{{"192.0.2.1:6443", vip + ":8443"}}}},
			want: "the load balancer pod on w1 reaches the API only at 192.0.2.1:6443, the address of cp1"},
		"another pod": {facts: hostFacts{"w1": {PodServers: [][]string{{"192.0.2.1:6443"}}}}},
		"a second etcd": {facts: hostFacts{"cp1": {EtcdOverrides: strings.Fields(events)}, "cp2": {EtcdOverrides: strings.Fields(events)}},
			want: "needs a majority of 192.0.2.77, cp1, cp2"},
		"an override with the main etcd": {facts: hostFacts{"cp1": {EtcdOverrides: strings.Fields(events),
			EtcdServers: strings.Fields(events)}}},
		"a second etcd elsewhere": {facts: hostFacts{"cp1": {EtcdOverrides: []string{"https://192.0.2.77:2379"}}}},
		"a workload with members": {urls: "https://192.0.2.1:2379, https://192.0.2.77:2379,https://192.0.2.2:2379",
			want: "DaemonSet a/b reaches etcd only at 192.0.2.1:2379, 192.0.2.2:2379, the addresses of cp1, cp2"},
		"a workload with a name":   {urls: "https://192.0.2.1:2379,https://etcd.example:2379"},
		"a workload with own etcd": {urls: "https://192.0.2.1:6666"},
	} {
		g := observetest.Outside(t, vip+":8443")
		o := &Observation{Goal: g, Facts: c.facts}
		o.Etcd.Members = map[model.HostID]etcd.Member{"cp1": {}, "cp2": {}, "cp3": {}}
		o.API.Workloads.Etcd = []kubeapi.EtcdClient{{Workload: "DaemonSet a/b", Variable: "ETCD_ENDPOINTS", URLs: c.urls}}
		var have model.Cluster
		o.fixedClients(g, &have)
		got := lists.Map(have.Fixed, model.FixedClient.Problem)
		if len(got) != model.Ordinal(c.want != "") || !strings.HasSuffix(strings.Join(got, ""), c.want) {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestRoutesToSecondAddresses(t *testing.T) {
	const public = "198.51.100.1"
	on := func(name string, floats bool) inspect.Facts {
		return inspect.Facts{Addresses: []string{"192.0.2.1", public}, Interfaces: map[string]string{"192.0.2.1": "eth0", public: name},
			Keepalived: floats}
	}
	for name, c := range map[string]struct {
		cp1       inspect.Facts
		ssh, port string
		from      model.HostID
		want      model.RouteKind
	}{
		"on its own interface":        {on("eth1", false), "", "6443", "w1", model.FixedServer},
		"the address for SSH":         {inspect.Facts{}, public, "6443", "w1", model.FixedServer},
		"beside another address":      {on("eth0", false), "", "6443", "w1", model.SharedBalancer},
		"Keepalived's interface":      {on("vrrp.51", true), public, "6443", "w1", model.SharedBalancer},
		"a proxy on the node with it": {on("eth0", true), "", "8443", "cp1", model.SharedBalancer},
	} {
		g := observetest.Outside(t, public+":"+c.port)
		if c.ssh != "" {
			g.File.Spec.Hosts[0].Address = c.ssh
		}
		o := &Observation{Goal: g, Facts: hostFacts{"cp1": c.cp1}}
		f := o.Facts[c.from]
		f.Server = "https://" + public + ":" + c.port
		if got := o.apiRoute(g, c.from, f); got.Or(model.Route{}).Kind != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
