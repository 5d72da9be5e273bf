package spec

import (
	"fmt"
	"strings"
	"testing"
)

func TestSettingsThatBreakOwnKubelets(t *testing.T) {
	for _, c := range []struct {
		flavour, line   string
		refused, warned bool
	}{
		{flavour: "kubeadm", line: "components: {kubelet: {extraArgs: {pod-manifest-path: /etc/pods}}}", refused: true},
		{flavour: "kubeadm", line: "kubeletConfiguration: {staticPodPath: /etc/pods}", refused: true},
		{flavour: "kubeadm", line: "kubeletConfiguration: {staticPodPath: /etc/kubernetes/manifests/}"},
		{flavour: "systemd", line: "components: {kubelet: {extraArgs: {pod-manifest-path: /etc/pods}}}"},
		{flavour: "systemd", line: "components: {kubelet: {extraArgs: {cgroup-driver: cgroupfs}}}", warned: true},
		{flavour: "systemd", line: "components: {kubelet: {extraArgs: {cgroup-driver: systemd}}}"},
	} {
		_, warnings, err := Parse("t.yaml", []byte(`apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: t}
spec:
  kubernetes: {version: v1.36.3, flavour: `+c.flavour+`}
  controlPlaneEndpoint: api.example:8443
  hosts: [{name: cp1, address: 192.0.2.11, roles: [control-plane]}]
  `+c.line))
		if (err != nil) != c.refused || strings.Contains(fmt.Sprint(warnings), "cgroup") != c.warned {
			t.Errorf("%+v: got %v, and the warnings %v", c, err, warnings)
		}
	}
}
