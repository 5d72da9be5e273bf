package spec

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
)

// After a restore, the lists of servers must lose the old address of a host that has a new one.
func TestFoundAtIgnoresAnOldAddress(t *testing.T) {
	c := Cluster{Spec: Spec{Adopted: &Adopted{Addresses: map[string]string{"cp1": "192.0.2.1", "cp2": "192.0.2.2", "cp3": "192.0.2.3"}},
		Hosts: []Host{{Name: "cp1", Address: "192.0.2.1"}, {Name: "cp2", Address: "192.0.2.9"}}}}
	for address, want := range map[string]string{"192.0.2.1": "cp1", "192.0.2.2": "", "192.0.2.3": "cp3"} {
		if got := c.FoundAt(address); got != want {
			t.Errorf("%s: got %q, want %q", address, got, want)
		}
	}
}

// Settings that a cluster of hand-written units does not support are rejected.
func TestHandmadeRefuses(t *testing.T) {
	const file = `apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: t}
spec:
  kubernetes: {version: v1.36.3}
  controlPlaneEndpoint: 127.0.0.1:8443
  loadBalancer: {kind: nginx}
  network: {cni: none}
  encryption: {provider: none}
  adopted:
    from: units
    hosts: [cp1, w1]
    runs: {etcd: cp1, kube-apiserver: cp1, kubelet: [w1]}
    addresses: {cp1: 192.0.2.11}
  hosts:
    - {name: cp1, address: 192.0.2.11, roles: [control-plane]}
    - {name: w1, address: 192.0.2.21, roles: [worker]}
`
	for _, c := range []struct{ old, new, message string }{
		{"", "", ""},
		{"    - {name: w1", "    - {name: cp2, address: 192.0.2.12, roles: [control-plane]}\n    - {name: w1", ""},
		{"hosts: [cp1, w1]\n    runs: {etcd: cp1, kube-apiserver: cp1, kubelet: [w1]}", "hosts: [cp1]\n    runs: {etcd: cp1}",
			"w1 would be the first host with its role"},
		{"  controlPlaneEndpoint: 127.0.0.1:8443\n  loadBalancer: {kind: nginx}", "  loadBalancer: {kind: none}", ""},
		{"etcd: cp1", "etdc: cp1", "unknown key"},
		{"etcd: cp1", "etcd: cp7", "cp7 is not valid"},
		{"192.0.2.11}\n  hosts", "nowhere}\n  hosts", "nowhere is not valid"},
		{"v1.36.3}", "v1.36.3, flavour: kubeadm}", "adopted from systemd units"},
		{"kind: nginx", "kind: builtin", "cannot use the kind builtin yet"},
		{"roles: [worker]", `roles: [worker], criSocket: "unix:///run/crio/crio.sock"`, "gets the same runtime as the others"},
		{"from: units", "from: kubeadm", "the other keys only apply to clusters with hand-written units"},
	} {
		_, _, err := Parse("cluster.yaml", []byte(strings.Replace(file, c.old, c.new, 1)))
		expectError(t, c.old+" as "+c.new, err, c.message)
	}
}

// A new host runs the same components as the adopted hosts with its role.
func TestRunsAlike(t *testing.T) {
	c := &Cluster{Spec: Spec{Adopted: &Adopted{From: FromUnits, Hosts: Values{"cp1", "m1", "w1"}, Runs: map[string]Values{
		"kube-apiserver": {"cp1", "m1"}, "kubelet": {"m1", "w1"}, "kube-proxy": {"w1"}}},
		Hosts: []Host{{Name: "cp2", Roles: []string{RoleControlPlane}}, {Name: "w2", Roles: []string{RoleWorker}},
			{Name: "m2", Roles: []string{RoleControlPlane, RoleWorker}}}}}
	for host, want := range map[string]string{"cp1": "kube-apiserver", "w1": "kubelet kube-proxy", "cp2": "kube-apiserver kubelet",
		"w2": "kubelet kube-proxy", "m2": "kube-apiserver kubelet kube-proxy"} {
		var got []string
		for _, v := range []model.Component{model.APIServer, model.Kubelet, model.KubeProxy} {
			if c.Runs(host, v) {
				got = append(got, v.String())
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s runs %q, not %s", host, got, want)
		}
	}
}

// A clone's files cannot tell a name from an address if the original has the same text for both.
func TestClonesOfHostsNamedByAddress(t *testing.T) {
	const file = `apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: t}
spec:
  kubernetes: {version: v1.36.3}
  loadBalancer: {kind: none}
  network: {cni: none}
  adopted: {from: units, hosts: [cp1, 192.0.2.21], runs: {etcd: cp1, kube-apiserver: cp1, kubelet: [192.0.2.21]}}
  hosts:
    - {name: cp1, address: 192.0.2.11, roles: [control-plane]}
    - {name: 192.0.2.21, address: 192.0.2.21, roles: [worker]}
    - {address: 192.0.2.22, roles: [worker], name: `
	for name, message := range map[string]string{"192.0.2.22": "", "w2": "write 192.0.2.22"} {
		_, _, err := Parse("cluster.yaml", []byte(file+name+"}\n"))
		expectError(t, name, err, message)
	}
}
