package component_test

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/render/component"
)

// Patches to the kubelet configuration are applied in order, to each host's file but not to the shared one. The error for an invalid
// patch names it.
func TestKubeletPatches(t *testing.T) {
	c := kubeadmProd("w1")
	before := mustRender(t, component.KubeadmShared, c)
	patch := func(name, kind, text string) spec.Patch {
		return spec.Patch{Name: name, Target: spec.PatchKubelet, Type: kind, Content: []byte(text)}
	}
	c.Patches = []spec.Patch{
		patch("kubeletconfiguration0+merge.yaml", "merge", "maxPods: 50\ncgroupsPerQOS: true\n---\nevictionHard: {memory.available: 5%}\n"),
		patch("kubeletconfiguration1+json.yaml", "json", "[{op: replace, path: /maxPods, value: 60}, {op: remove, path: /cgroupsPerQOS}]"),
		{Name: "etcd.yaml", Target: "etcd", Type: "strategic", Content: []byte("spec: {priority: 8}\n")},
	}
	s := mustRender(t, component.Kubelet, c)
	text := ""
	for _, f := range s.Files {
		if f.Path == c.Layout.Kubelet.Config {
			text = string(f.Content)
		}
	}
	if !strings.Contains(text, "maxPods: 60\n") || !strings.Contains(text, "memory.available: 5%") ||
		strings.Contains(text, "cgroupsPerQOS") || !strings.Contains(text, "clusterDomain: ") {
		t.Errorf("got\n%s", text)
	}
	if after, err := component.KubeadmShared(c); err != nil || string(after) != string(before) {
		t.Errorf("a patch changes what is kept in the cluster: %v", err)
	}
	if !c.PatchesPods() || !slices.Contains(c.CarriedByHand(), c.Layout.Kubelet.Patches) {
		t.Error("a join by hand is not told of the patch of etcd")
	}
	if c.Patches = c.Patches[:2]; c.PatchesPods() || slices.Contains(c.CarriedByHand(), c.Layout.Kubelet.Patches) {
		t.Error("a join by hand is told of a folder that no host has")
	}
	c.Patches = []spec.Patch{patch("kubeletconfiguration+json.yaml", "json", "[{op: remove, path: /syncFrequency}]")}
	if _, err := component.Kubelet(c); err == nil || !strings.Contains(err.Error(), "kubeletconfiguration+json.yaml in spec.patchesFolder: ") {
		t.Errorf("there is nothing to remove: %v", err)
	}
}
