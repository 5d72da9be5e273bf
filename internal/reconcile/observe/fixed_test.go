package observe

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

func TestFixedClients(t *testing.T) {
	const applied = "spec: {controlPlaneEndpoint: 'api.test:8443', formerEndpoints: ['old.test:7443', '192.0.2.11:6443']}"
	for _, c := range []struct{ kind, endpoint, host, port, want string }{
		{"builtin", "api.test:8443", "api.test", "8443", ""},
		{"builtin", "api.test:8443", "192.0.2.21", "6443", ""},
		{"builtin", "api.test:8443", "192.0.2.11", "6443",
			"address of cp1; set KUBERNETES_SERVICE_HOST=api.test and KUBERNETES_SERVICE_PORT=8443"},
		{"builtin", "api.test:8443", "192.0.2.12", "6443", "address of gone; set"},
		{"builtin", "api.test:8443", "old.test", "7443", "no longer an endpoint in the cluster file; set KUBERNETES_SERVICE_HOST=api.test"},
		{"builtin", "new.test:8443", "api.test", "8443", "apply the new endpoint with the old one in formerEndpoints"},
		{"builtin", "new.test:8443", "cp1", "6443", "apply the new endpoint without removing any host"},
		{"local", "192.0.2.11:6443", "192.0.2.11", "6443", "set KUBERNETES_SERVICE_HOST=127.0.0.1 and KUBERNETES_SERVICE_PORT=6443"},
		{"external", "lb.test:6443", "lb.test", "6443", "address of cp1; give the cluster a load-balanced endpoint"},
	} {
		g := &goal.Goal{File: &spec.Cluster{}, Layout: layout.Kubeadm(), Hosts: map[model.HostID]*goal.Host{
			"cp1": {Node: topology.Node{Address: "192.0.2.11", ControlPlane: true}}, "w1": {Node: topology.Node{Address: "192.0.2.21"}}}}
		g.File.Spec.LoadBalancer.Kind, g.File.Spec.ControlPlaneEndpoint = c.kind, c.endpoint
		o := &Observation{Facts: map[model.HostID]inspect.Facts{"w1": {Server: "https://lb.test:6443", Resolved: []string{"192.0.2.11"}}}}
		o.API.endpoints = appliedEndpoints([]byte(applied))
		o.API.Nodes = map[model.HostID]kubeapi.NodeStatus{"gone": {Address: "192.0.2.12",
			Labels: map[string]string{kubeapi.ControlPlaneLabel: ""}}}
		o.API.Workloads.Fixed = []kubeapi.FixedServer{{Workload: "DaemonSet a/b", Host: c.host, Port: c.port, HostNetwork: true}}
		var have model.Cluster
		o.fixedClients(g, &have)
		got, endpoint := "", false
		for _, client := range have.Fixed {
			if endpoint = endpoint || !client.Blocks; client.Blocks {
				got = client.Problem() + "; " + client.Fix
			}
		}
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") || endpoint != (c.kind == "external") {
			t.Errorf("%+v: %+v", c, have.Fixed)
		}
	}
}
