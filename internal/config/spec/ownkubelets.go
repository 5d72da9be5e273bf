package spec

import (
	"path"

	"quorate.dev/quorate/internal/config/layout"
)

// validateOwnKubelets checks the settings that would break the pods of a node whose kubelet quorate configures. For an adopted kubelet,
// that depends on its current settings, so the plan checks it.
func validateOwnKubelets(r *report, c *Cluster) {
	manifests := layout.Kubeadm().Kubelet.Manifests
	reported := map[string]bool{}
	for i, h := range c.Spec.Hosts {
		if c.IsFound(h.Name) {
			continue
		}

		at, driver := c.kubeletSetting(i, "cgroup-driver", "")
		if at != "" && driver != "systemd" && !reported[at] {
			reported[at] = true
			r.warn(Fragile, at, "systemd", "quorate sets up containerd for the systemd cgroup driver, so pods cannot start with %s, unless "+
				"the kubelet ignores this flag and asks the runtime", shown(driver))
		}

		hasStaticPods := c.Spec.Kubernetes.Flavour == FlavourKubeadm && h.Has(RoleControlPlane)
		at, dir := c.kubeletSetting(i, "pod-manifest-path", "staticPodPath")
		if at != "" && hasStaticPods && path.Clean(dir) != manifests && !reported[at] {
			reported[at] = true
			r.bad(at, manifests, "the control plane on %s cannot run with its static pods in %s", h.Name, shown(dir))
		}
	}
}

// kubeletSetting returns the path and the value of a flag, or else of its field, for one of the hosts. The path is "" if neither is set.
func (c *Cluster) kubeletSetting(index int, flag, field string) (at, value string) {
	if own := c.Spec.Hosts[index].Kubelet; own != nil && len(own.ExtraArgs[flag]) > 0 {
		values := own.ExtraArgs[flag]
		return child(item("spec.hosts", index)+".kubelet.extraArgs", flag), values[len(values)-1]
	}
	if values := c.Spec.Components["kubelet"].ExtraArgs[flag]; len(values) > 0 {
		return child("spec.components.kubelet.extraArgs", flag), values[len(values)-1]
	}
	if value, ok := c.Spec.KubeletConfiguration[field].(string); ok {
		return child("spec.kubeletConfiguration", field), value
	}
	return "", ""
}
