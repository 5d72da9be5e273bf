package upgrade

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/release"
	"quorate.dev/quorate/internal/spec"
)

// settings finds what the file gives a program that would keep its new version from starting.
func (l *look) settings() {
	file := l.ob.Goal.File.At(release.Stop{Kubernetes: l.To, Etcd: l.etcd})
	known := spec.KnownFlags(file)
	for _, name := range slices.Sorted(maps.Keys(file.Spec.Components)) {
		l.flags("spec.components."+name+".extraArgs", name, file.Spec.Components[name].ExtraArgs, known[name])
	}
	for i, h := range file.Spec.Hosts {
		if h.Kubelet != nil {
			l.flags(fmt.Sprintf("spec.hosts[%d].kubelet.extraArgs", i), "kubelet", h.Kubelet.ExtraArgs, known["kubelet"])
		}
	}
	l.configuration("spec.kubeletConfiguration", file.Spec.KubeletConfiguration)
	l.configuration("spec.kubeProxyConfiguration", file.Spec.KubeProxyConfiguration)
}

func (l *look) flags(place, program string, args map[string]spec.Values, known []string) {
	to := l.To
	if program == "etcd" {
		to = l.etcd
	}
	for _, flag := range slices.Sorted(maps.Keys(args)) {
		if len(args[flag]) > 0 && (release.Lost(program, to, flag) || len(known) > 0 && !slices.Contains(known, flag)) {
			l.note(Blocks, "flags", "take it out of "+place, "%s %s has no flag --%s", program, to, flag)
		}
	}
	for setting := range strings.SplitSeq(strings.Join(args["feature-gates"], ","), ",") {
		name, value, _ := strings.Cut(setting, "=")
		l.gate("feature-gates in "+place, strings.TrimPrefix(strings.TrimSpace(name), "kube:"), strings.TrimSpace(value))
	}
}

func (l *look) configuration(place string, fields map[string]any) {
	set, _ := fields["featureGates"].(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(set)) {
		l.gate("featureGates in "+place, name, fmt.Sprint(set[name]))
	}
}

func (l *look) gate(place, name, value string) {
	state := release.Gate(l.To, name)
	switch on, _ := strconv.ParseBool(value); {
	case state == "":
	case state == release.Gone:
		l.note(Blocks, "gates", "take it out of "+place, "%s has no feature gate %s", l.To, name)
	case state != strconv.FormatBool(on):
		l.note(Blocks, "gates", "take it out of "+place, "%s has the feature gate %s locked to %s", l.To, name, state)
	}
}
