package adopt

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/kubeadm"
)

// kubeletFlags are the flags that kubeadm gives a kubelet (its drop-in, and
// cmd/kubeadm/app/phases/kubelet: flags.go).
var kubeletFlags = []string{"bootstrap-kubeconfig", "kubeconfig", "config", "container-runtime-endpoint", "pod-infra-container-image"}

// differences returns how a machine's static pods and kubelet deviate from kubeadm's defaults.
func (m *maker) differences(x Machine) (out []Difference) {
	note := func(where, format string, args ...any) {
		out = append(out, Difference{x.Name, where, fmt.Sprintf(format, args...)})
	}
	for _, v := range component.MadeByKubeadm {
		text, there := x.Seen.Manifest(v.String())
		if !there {
			continue
		}
		var p corev1.Pod
		if err := yaml.Unmarshal([]byte(text), &p); err != nil || len(p.Spec.Containers) == 0 {
			note(v.String(), "its manifest cannot be read: %v", err)
			continue
		}
		c := p.Spec.Containers[0]
		flags := flagsOf(slices.Concat(c.Command, c.Args))
		for _, name := range slices.Sorted(maps.Keys(flags)) {
			value := strings.Join(flags[name], " and ")
			configured := m.cc.Flag(v.String(), name)
			switch wanted, is := strings.Join(configured, " and "), len(configured) > 0; {
			case is && wanted == value:
				note(v.String(), "--%s=%s (in kubeadm's configuration)", name, value)
			case is:
				note(v.String(), "--%s=%s; kubeadm's configuration has %s, and kubeadm upgrade would set that", name, value, wanted)
			case !component.SetByKubeadm(v, m.cc.KubernetesVersion, name):
				note(v.String(), "--%s=%s (in the manifest only: kubeadm upgrade would drop it)", name, value)
			}
		}
		for _, arg := range m.cc.Component(v.String()).ExtraArgs {
			if _, is := flags[arg.Name]; !is {
				note(v.String(), "--%s is in kubeadm's configuration but not in the manifest", arg.Name)
			}
		}
		for _, volume := range p.Spec.Volumes {
			if volume.HostPath != nil && !slices.Contains(kubeadm.OwnVolumes, volume.Name) {
				note(v.String(), "mounts %s (volume %s)", volume.HostPath.Path, volume.Name)
			}
		}
		if len(p.Spec.Containers) > 1 {
			note(v.String(), "has %d containers", len(p.Spec.Containers))
		}
	}
	if p, runs := x.Seen.Process("kubelet"); runs {
		flags := p.Flags()
		for _, name := range slices.Sorted(maps.Keys(flags)) {
			if !slices.Contains(kubeletFlags, name) {
				note("kubelet", "--%s=%s", name, strings.Join(flags[name], " and "))
			}
		}
	}
	return out
}
