package clone

import (
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/util/lists"
)

// readdressedPod replaces the host's address outside the flags of a manifest: in probes, kubeadm's annotations and NO_PROXY.
func (p Pair) readdressedPod(text string) (edit.Pod, error) {
	pod, err := edit.ReadPod(text)
	if err != nil {
		return pod, err
	}
	text, err = edit.ReplaceScalars(text, func(at []string, value string) string {
		to := Readdressed(Readdressed(value, p.From.Address, p.To.Address), p.From.Second, p.To.Second)
		switch parent, key := slices.Clip(at[:len(at)-1]), at[len(at)-1]; {
		case key == "host" || strings.HasPrefix(key, "kubeadm.kubernetes.io/"):
			return to
		case to != value && strings.EqualFold(pod.Scalar(append(parent, "name")...), "no_proxy"):
			return strings.TrimSpace(value) + "," + p.To.Address // the controllers connect to their host's own address
		}
		return value
	})
	if err != nil {
		return pod, err
	}
	return edit.ReadPod(text)
}

// Manifest returns the static pod of a control plane component for the new host. Everything that does not refer to the host itself is
// kept, including manual edits. flags replace the pod's own; an empty list removes one.
func (p Pair) Manifest(text string, flags map[string][]string) (string, error) {
	pod, err := p.readdressedPod(text)
	if err != nil {
		return "", err
	}
	for _, name := range lists.Where(pod.Flags().Names(), isOwnFlag) {
		if err == nil {
			pod, err = pod.Set(name, lists.Map(pod.Flags().Get(name), p.renamed)...)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(flags)) {
		if err == nil {
			pod, err = pod.Set(name, flags[name]...)
		}
	}
	if err != nil {
		return "", err
	}
	return pod.Text(), nil
}
