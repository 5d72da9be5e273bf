package adopt

import (
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/render/component"
)

// checkLeftovers warns about what earlier manual work left on a control plane node, and that blocks a later change.
func (m *maker) checkLeftovers(x Machine) {
	for _, s := range observe.SoleFlags {
		if p, _ := x.Seen.configured(s.Component.String()); s.In(p.Argv) {
			m.warn(x.Name, "with more control plane nodes, "+s.Impact, s.Fix(), "%s runs with %s", s.Component, s)
		}
	}
	for _, file := range x.Seen.secondManifests() {
		m.warn(x.Name, "the kubelet may run it instead of kubeadm's, so quorate makes no changes on this host",
			"move it out of that directory (the pod restarts if the two differ)", "%s is a second manifest of a control plane component", file)
	}
}

// secondManifests returns the other files that define one of kubeadm's static pods, such as backup copies.
func (s Seen) secondManifests() (files []string) {
	for _, file := range slices.Sorted(maps.Keys(s.Files)) {
		var pod corev1.Pod
		if path.Dir(file) != s.ManifestDir || strings.HasPrefix(path.Base(file), ".") || yaml.Unmarshal([]byte(s.Files[file]), &pod) != nil {
			continue
		}
		for _, v := range component.MadeByKubeadm {
			if pod.Namespace == "kube-system" && pod.Name == v.String() && path.Base(file) != pod.Name+".yaml" {
				files = append(files, file)
			}
		}
	}
	return files
}

// checkPublished warns if cluster-info was not updated when the endpoint was changed.
func (m *maker) checkPublished() {
	s := m.file.Spec
	if is := m.API.PublishedServer; s.LoadBalancer.Kind == spec.ExternalBalancer && is != "" && is != "https://"+s.ControlPlaneEndpoint {
		m.warn("", "the first plan is not empty, because it corrects that", "read the plan before you apply it",
			"the ConfigMap cluster-info has the server %s, not the endpoint %s", is, s.ControlPlaneEndpoint)
	}
}
