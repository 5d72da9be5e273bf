//go:build lab

package e2e

import (
	"errors"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

// testAdoptSettings changes the kubelets of an adopted cluster: first with settings that stop them or their pods, and then with
// good ones.
func testAdoptSettings(t *testing.T, c *cluster) {
	const config = "/var/lib/kubelet/config.yaml"
	configMap := func() string {
		return c.byHand(t, "-n", "kube-system", "get", "cm", "kubelet-config", "-o", "jsonpath={.data.kubelet}")
	}
	state := func() string {
		return c.on(t, "w1", `cat "$1"`, config) + c.on(t, "cp1", `cat "$1"; pidof kubelet`, config) + configMap()
	}
	c.on(t, "w1", `echo 'containerLogMaxFiles: 7' >>"$1"`, config)
	c.on(t, "cp1", `echo 'containerLogMaxFiles: 9' >>"$1"`, config)
	c.useFile(t, "cluster.yaml", c.runAdopt(t, "--name", "prod").want(t, 0).says(t, "containerLogMaxFiles: 7").out)
	c.nothingToDo(t)
	before := state()

	t.Log("more memory is reserved than the nodes have, and quorate is killed")
	c.edit(t, func(f *spec.Cluster) { f.Spec.KubeletConfiguration["kubeReserved"] = map[string]any{"memory": "100Ti"} })
	r := c.begin(t)
	c.on(t, "w1", `timeout 60 sh -c 'until grep -q 100Ti "$0"; do sleep 0.05; done' "$1"`, config)
	r.kill()
	r.end()
	eventually(t, "w1 has its old settings", func() error {
		if now := state(); now != before {
			return errors.New(difference(before, now))
		}
		return nil
	})
	c.apply(t).want(t, 1).says(t, "the old ones are back in place")
	if now := state(); now != before {
		t.Fatalf("a bad setting has changed the cluster:\n%s", difference(before, now))
	}

	t.Log("a flag that would stop the static pods")
	flags := func(name, value string) {
		c.edit(t, func(f *spec.Cluster) {
			delete(f.Spec.KubeletConfiguration, "kubeReserved")
			f.Spec.Components = map[string]spec.Component{"kubelet": {ExtraArgs: map[string]spec.Values{name: {value}}}}
		})
	}
	flags("pod-manifest-path", "/etc/pods")
	c.apply(t).want(t, 3).says(t, "stops the static pods")

	t.Log("settings with which the kubelet stays up, but rejects or evicts pods")
	takenBack := func(evidence string) {
		t.Helper()
		c.apply(t).want(t, 1).says(t, "regardless of PodDisruptionBudgets", "the old ones are back in place", evidence)
		if now := state(); now != before {
			t.Fatalf("a harmful setting has changed the cluster:\n%s", difference(before, now))
		}
	}
	flags("max-pods", "2")
	takenBack("the kubelet stopped the pod")
	c.byHand(t, "rollout", "status", "deployment/web", "--timeout=120s")
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Components = nil
		f.Spec.KubeletConfiguration["evictionHard"] = map[string]any{"pid.available": "99.999%"}
	})
	takenBack("with the new settings")

	t.Log("a good field and a flag")
	c.edit(t, func(f *spec.Cluster) {
		delete(f.Spec.KubeletConfiguration, "evictionHard")
		f.Spec.KubeletConfiguration["kubeReserved"] = map[string]any{"memory": "123Mi"}
		f.Spec.Components = map[string]spec.Component{"kubelet": {ExtraArgs: map[string]spec.Values{"max-pods": {"77"}}}}
	})
	c.converge(t)
	for node, own := range map[string]string{"w1": "7", "cp1": "9"} {
		live := c.byHand(t, "get", "--raw", "/api/v1/nodes/"+node+"/proxy/configz")
		for _, want := range []string{"123Mi", `"maxPods":77`, `"containerLogMaxFiles":` + own} {
			if !strings.Contains(live, want) {
				t.Errorf("the kubelet on %s lacks %s: %s", node, want, live)
			}
		}
	}
	if got := configMap(); !strings.Contains(got, "123Mi") || strings.Contains(got, "containerLogMaxFiles") {
		t.Errorf("the ConfigMap:\n%s", got)
	}
}
