package spec

import (
	"strings"
	"testing"
)

// Settings that adopted clusters do not support are rejected for them, and settings specific to them are rejected for other clusters.
func TestAdoptedRefuses(t *testing.T) {
	const file = `apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: t}
spec:
  kubernetes: {version: v1.36.3, flavour: kubeadm}
  controlPlaneEndpoint: api.t.example.com:8443
  loadBalancer: {kind: external}
  network: {cni: none}
  encryption: {provider: none}
  addons: {ownDNS: true}
  adopted: {from: kubeadm, hosts: [cp1]}
  hosts:
    - {name: cp1, address: 192.0.2.11, roles: [control-plane]}
    - {name: cp2, address: 192.0.2.12, roles: [control-plane]}
    - {name: w1, address: 192.0.2.21, roles: [worker]}
`
	const external, e1 = "  etcd: {topology: external}\n  adopted: {from: kubeadm, ", "    - {name: e1, address: 192.0.2.31, roles: [etcd]}\n"
	for _, c := range []struct{ old, new, message string }{
		{"", "", ""},
		{"kind: external", "kind: nginx", ""},
		// A cluster runs with settings that a new one may not have.
		{"cni: none", "cni: none, podCIDR: 192.0.0.0/16", ""},
		{"external}\n  network: {cni: none", "builtin, vip: {address: 192.0.2.100/24}}\n  network: {cni: none, podCIDR: 192.0.0.0/12", ""},
		{"cni: none", "cni: none, serviceCIDR: 192.0.0.0/12, proxyMode: iptables", ""},
		{"cni: none", "cni: none, serviceCIDR: 192.0.0.0/12, proxyMode: nftables", "is inside serviceCIDR"},
		{"external}\n  network: {cni: none", "builtin, vip: {address: 10.96.0.100/24}}\n  network: {cni: none", "is inside 10.96.0.0/12"},
		{"cni: none", "cni: none, podCIDR: 10.0.0.0/8, nodePortRange: 1-65535", ""},
		{"cni: none", "cni: none, podCIDR: 10.244.0.0/24", ""},
		{"cni: none", "cni: none, podCIDR: 10.244.0.0", "is not a CIDR"},
		{"name: w1", "name: 192.0.2.21", ""},
		{"kind: external", "kind: local", "nothing would listen on port 8443"},
		{":8443\n  loadBalancer: {kind: external", ":6443\n  loadBalancer: {kind: local", ""},
		{"controlPlaneEndpoint: api.t.example.com:8443\n  loadBalancer: {kind: external", "loadBalancer: {kind: local", ""},
		{"api.t.example.com:8443\n  loadBalancer: {kind: external", "192.0.2.11:6443\n  loadBalancer: {kind: local", "names a machine"},
		{"external}\n  network: {cni: none}\n  encryption: {provider: none}\n  addons: {ownDNS: true}\n  adopted: {",
			"local}\n  network: {cni: none}\n  adopted: {runs: {front-door: [cp1]}, ", "its API server needs the port"},
		{"hosts: [cp1]", "hosts: [cp1], etcdUnit: true", "spec.adopted.paths.etcdCAKey"},
		{"hosts: [cp1]", "hosts: [cp1], etcdUnit: true, paths: {etcdCA: /a, etcdCAKey: /b, etcdClient: /c, etcdClientKey: /d}", ""},
		{"hosts: [cp1]", "hosts: [cp1], runs: {kubelet: [cp1]}", "hand-written units"},
		{"kind: external", "kind: builtin", ""},
		{"kind: external", "kind: builtin, vip: {address: 192.0.2.100/24}", ""},
		{"hosts: [cp1]", "hosts: [cp1, cp9]", ""}, // cp9 was adopted and then removed
		{"hosts: [cp1]", "hosts: []", "removed hosts stay on this list"},
		{"  hosts:\n", external + "hosts: [cp1, e1]}\n  hosts:\n" + e1, ""},
		{"  hosts:\n", external + "hosts: [cp1]}\n  hosts:\n" + e1, "e1 would become a member of an unmanaged etcd cluster"},
		{"  network:", "  components: {kube-apiserver: {extraArgs: {event-ttl: 2h, profiling: []}}}\n  network:", ""},
		{"  network:", "  components: {kubelet: {extraArgs: {v: \"4\"}}}\n  network:", ""},
		{"  network:", "  components: {kubelet: {extraEnvs: [{name: A, value: b}]}}\n  network:", "cannot be changed here"},
		{"  network:", "  components: {kube-apiserver: {extraEnvs: [{name: A}]}}\n  network:", "environment and volumes"},
	} {
		text := strings.Replace(file, c.old, c.new, 1)
		if strings.Contains(c.new, "adopted:") {
			text = strings.Replace(text, "  adopted: {from: kubeadm, hosts: [cp1]}\n", "", 1)
		}
		_, _, err := Parse("cluster.yaml", []byte(text))
		expectError(t, c.old+" as "+c.new, err, c.message)
	}
}

func TestStoredCopyAsksForNoProxyMode(t *testing.T) {
	file := Default(&Cluster{Spec: Spec{Adopted: &Adopted{From: "kubeadm"},
		Kubernetes: Kubernetes{Version: "v1.34.3", Flavour: FlavourKubeadm}}}, "")
	if text, err := Marshal(Redacted(file)); err != nil || strings.Contains(string(text), "proxyMode") {
		t.Errorf("%v\n%s", err, text)
	}
}
