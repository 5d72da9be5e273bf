package spec

import (
	"strings"
	"testing"
)

func TestOtherLayouts(t *testing.T) {
	kubeconfig := map[string]string{"kubeletKubeconfig": "/k"}
	for name, tc := range map[string]struct {
		paths map[string]map[string]string
		want  string
	}{
		"none":                   {},
		"a worker's kubeconfig":  {paths: map[string]map[string]string{"w2": kubeconfig}},
		"no worker to clone":     {paths: map[string]map[string]string{"w1": kubeconfig, "w2": kubeconfig}, want: "w1 w2"},
		"a control plane node's": {paths: map[string]map[string]string{"cp1": kubeconfig}, want: "cp1"},
		"another path too":       {paths: map[string]map[string]string{"w2": {"kubeletKubeconfig": "/k", "loadBalancer": "/l"}}, want: "w2"},
	} {
		var c Cluster
		c.Spec.Hosts = []Host{{Name: "cp1"}, {Name: "w1"}, {Name: "w2"}, {Name: "new"}}
		c.Spec.Adopted = &Adopted{Hosts: []string{"cp1", "w1", "w2"}, Runs: map[string]Values{"kube-apiserver": {"cp1"}}, HostPaths: tc.paths}

		if got := strings.Join(c.OtherLayouts(), " "); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
