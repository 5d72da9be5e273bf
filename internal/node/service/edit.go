package service

import (
	"maps"
	"slices"

	"quorate.dev/quorate/internal/node/edit"
)

// Edit sets the desired flags and image in an existing manifest, and preserves everything else, including manual additions. It returns
// false if that is not enough, so that kubeadm must generate the manifest again.
func (m Made) Edit(name, text string) (string, bool) {
	is, wanted := manifestOf(text, name), slices.Sorted(slices.Values(m.found(m.wanted())))
	bare := m.found(manifest{image: m.Image, flags: m.Flags, volumes: is.volumes, env: is.env})
	if !slices.Equal(slices.Sorted(slices.Values(bare)), wanted) {
		return "", false // its volumes, environment or patches differ
	}
	pod, err := edit.ReadPod(text)
	if err != nil || pod.Scalar("spec", "containers", "0", "name") != name {
		return "", false
	}
	for flag := range is.flags {
		if _, set := m.Flags[flag]; !set && !slices.Contains(m.Others, flag) {
			if pod, err = pod.Set(flag); err != nil {
				return "", false
			}
		}
	}
	for _, flag := range slices.Sorted(maps.Keys(m.Flags)) {
		value := m.Flags[flag]
		if has, exists := is.flags[flag]; exists && has == value {
			continue
		}
		if pod, err = pod.Set(flag, Each(value)...); err != nil {
			return "", false
		}
	}
	if pod, err = SetImage(pod, name, m.Image); err != nil {
		return "", false
	}
	after := m.found(manifestOf(pod.Text(), name))
	if !slices.Equal(slices.Sorted(slices.Values(after)), wanted) {
		return "", false
	}
	return pod.Text(), true
}
