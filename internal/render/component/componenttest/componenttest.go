package componenttest

import (
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/goldentest"
	"quorate.dev/quorate/internal/util/lists"
)

// Prod returns the inputs for the host self, in a cluster of three control plane nodes and a worker.
func Prod(self string) component.Inputs {
	nodes := []topology.Node{
		{Name: "cp1", Address: "10.0.0.11", PodCIDR: "10.244.0.0/24", ControlPlane: true, Etcd: true},
		{Name: "cp2", Address: "10.0.0.12", PodCIDR: "10.244.1.0/24", ControlPlane: true, Etcd: true},
		{Name: "cp3", Address: "10.0.0.13", PodCIDR: "10.244.2.0/24", ControlPlane: true, Worker: true, Etcd: true},
		{Name: "w1", Address: "10.0.0.21", PodCIDR: "10.244.3.0/24", Worker: true},
	}
	c := component.Inputs{
		Cluster: "prod",
		Layout:  layout.Systemd(),
		Spec: spec.Spec{
			Kubernetes:           spec.Kubernetes{Version: "v1.36.3", Flavour: "systemd"},
			ControlPlaneEndpoint: "api.prod.internal:8443",
			PKI:                  spec.PKI{CertificateDays: 365, CADays: 3650},
			Network: spec.Network{PodCIDR: "10.244.0.0/16", ServiceCIDR: "10.96.0.0/12", NodeCIDRMaskSize: 24, CNI: "bridge",
				ProxyMode: "nftables", DNSDomain: "cluster.local", NodePortRange: "30000-32767"},
			Addons: spec.Addons{MetricsServer: true},
		},
		Nodes: nodes, APIServers: nodes[:3], EtcdMembers: nodes[:3],
		ImagePause:         "registry.k8s.io/pause:3.10.2",
		ImageCoreDNS:       "registry.k8s.io/coredns/coredns:v1.14.2",
		ImageMetricsServer: "registry.k8s.io/metrics-server/metrics-server:v0.9.0",
	}
	c.Self, _ = lists.Find(nodes, func(n topology.Node) bool { return n.Name == self })
	return c
}

// Golden compares got with a file in testdata, or writes that file if -update is set.
func Golden(t *testing.T, name, got string) {
	t.Helper()
	goldentest.Check(t, "testdata/"+name, got)
}
