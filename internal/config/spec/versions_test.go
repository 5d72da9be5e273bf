package spec

import (
	"fmt"
	"strings"
	"testing"
)

const adoptedAtVersion = `apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: t}
spec:
  kubernetes: {version: %s, flavour: kubeadm}
  controlPlaneEndpoint: api.t.example.com:8443
  loadBalancer: {kind: external}
  network: {cni: none}
  adopted: {from: kubeadm, hosts: [cp1]}
  hosts: [{name: cp1, address: 192.0.2.11, roles: [control-plane]}]
  %s
`

// Validation reports only what is known about a version.
func TestOldAndUnknownVersions(t *testing.T) {
	api := func(args string) string { return "components: {kube-apiserver: {extraArgs: {" + args + "}}}" }
	const gate = "kubeletConfiguration: {featureGates: {TTLAfterFinished: true}}"
	for _, c := range []struct{ version, line, want string }{
		{"v1.13.12", "", "upgrade to 1.14 with the tool"},
		{"v1.14.10", "kubeletConfiguration: {maxPods: 200, iptablesDropBit: 15}", ""},
		{"v1.23.6", "kubeletConfiguration: {memorySwap: {swapBehavior: UnlimitedSwap}}", ""},
		{"v1.23.6", "kubeletConfiguration: {maxPods: many}", "maxPods"},
		{"v1.24.3", gate, ""}, {"v1.25.3", gate, "no longer has the feature gate"},
		{"v1.21.2", api("feature-gates: RemoveSelfLink=false"), ""},
		{"v1.24.3", api("feature-gates: RemoveSelfLink=false"), "locked to true"},
		{"v1.24.3", api("enable-admission-plugins: 'NodeRestriction,PodSecurityPolicy'"), ""},
		{"v1.25.3", api("enable-admission-plugins: 'NodeRestriction,PodSecurityPolicy'"), "no longer has the admission plugin"},
		{"v1.23.6", api("insecure-port: '0'"), ""}, {"v1.24.3", api("insecure-port: '0'"), "has no flag insecure-port"},
		{"v1.34.3", api("insecure-port: []"), ""}, {"v1.31.4", api("insecure-port: '0'"), ""},
		{"v1.21.2", api("event-ttl: long"), "event-ttl"},
		{"v1.99.0", api("future: x, feature-gates: Future=true, enable-admission-plugins: 'NodeRestriction,Future'"), ""},
		{"v1.99.0", "kubeletConfiguration: {cpuManagerPolicy: future}", ""},
	} {
		_, warnings, err := Parse("cluster.yaml", fmt.Appendf(nil, adoptedAtVersion, c.version, c.line))
		expectError(t, c.version+" "+c.line, err, c.want)
		if strings.Contains(fmt.Sprint(warnings), "Configuration") {
			t.Errorf("%s %s: %v", c.version, c.line, warnings)
		}
	}
}

// KubeKey sets this gate, and adopt copies it to the file.
func TestGateOfAnOldClusterIsAWarning(t *testing.T) {
	text := fmt.Appendf(nil, adoptedAtVersion, "v1.34.3", "kubeletConfiguration: {featureGates: {TTLAfterFinished: true}}")
	if _, warnings, err := Parse("cluster.yaml", text); err != nil || !strings.Contains(fmt.Sprint(warnings), "removed feature gate") {
		t.Errorf("error: %v; warnings: %v", err, warnings)
	}
}

func TestDefaultProxyMode(t *testing.T) {
	for version, want := range map[string]string{"v1.29.4": "iptables", "v1.30.3": "nftables"} {
		c := &Cluster{Spec: Spec{Kubernetes: Kubernetes{Version: version}, Adopted: &Adopted{}}}
		if got := Default(c, "").Spec.Network.ProxyMode; got != want {
			t.Errorf("%s: %s, want %s", version, got, want)
		}
	}
}
