package upgrade

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/finding"
)

// settings finds flags and feature gates in the cluster file that would keep a component's new version from starting.
func (l *checker) settings() {
	file := l.ob.Goal.File.At(release.Target{Kubernetes: l.To, Etcd: l.etcd})
	known := spec.KnownFlags(file)
	for _, name := range slices.Sorted(maps.Keys(file.Spec.Components)) {
		l.flags(l.key("spec.components."+name+".extraArgs"), name, file.Spec.Components[name].ExtraArgs, known[name])
	}
	for i, h := range file.Spec.Hosts {
		if h.Kubelet != nil {
			l.flags(l.key(fmt.Sprintf("spec.hosts[%d].kubelet.extraArgs", i)), "kubelet", h.Kubelet.ExtraArgs, known["kubelet"])
		}
	}
	l.configuration(l.key("spec.kubeletConfiguration"), file.Spec.KubeletConfiguration)
	l.configuration(l.key("spec.kubeProxyConfiguration"), file.Spec.KubeProxyConfiguration)
}

// place describes where a named setting is defined.
type place func(name string) string

// key returns a place below a path in the cluster file.
func (l *checker) key(path string) place {
	return func(name string) string { return fmt.Sprintf("%s (%s)", path, l.Place(path+"."+name)) }
}

// in returns a place outside the cluster file.
func in(format string, args ...any) place {
	return func(string) string { return fmt.Sprintf(format, args...) }
}

// nameLists are the flags that list names. A component does not start with a name that it does not know, even to disable it.
var nameLists = map[string]struct{ kind, noun string }{
	"kube-apiserver enable-admission-plugins":  {release.AdmissionPlugin, "admission plugin"},
	"kube-apiserver disable-admission-plugins": {release.AdmissionPlugin, "admission plugin"},
	"kube-apiserver runtime-config":            {release.APIVersion, "API version"},
	"kube-controller-manager controllers":      {release.Controller, "controller"},
	"etcd feature-gates":                       {release.EtcdGate, "feature gate"},
}

// listedName returns the name in an item such as NAME, -NAME, NAME=true or GROUP/VERSION/RESOURCE=true.
func listedName(item string) string {
	name, _, _ := strings.Cut(item, "=")
	parts := strings.Split(strings.TrimPrefix(strings.TrimSpace(name), "-"), "/")
	return strings.Join(parts[:min(2, len(parts))], "/")
}

func (l *checker) flags(at place, binary string, args map[string]spec.Values, known []string) {
	to := l.To
	if binary == "etcd" {
		to = l.etcd
	}
	for _, flag := range slices.Sorted(maps.Keys(args)) {
		if len(args[flag]) > 0 && (release.Lost(binary, to, flag) || len(known) > 0 && !slices.Contains(known, flag)) {
			l.note(finding.Error, "flags", "remove it from "+at(flag), "%s %s has no flag --%s", binary, to, flag)
		}
		if of, names := nameLists[binary+" "+flag]; names {
			for item := range strings.SplitSeq(strings.Join(args[flag], ","), ",") {
				if name := listedName(item); release.Dropped(of.kind, name, to) {
					l.note(finding.Error, "flags", "remove it from "+flag+" in "+at(flag), "%s %s has no %s %s", binary, to, of.noun, name)
				}
			}
		}
	}
	for setting := range strings.SplitSeq(strings.Join(args["feature-gates"], ","), ",") {
		name, value, _ := strings.Cut(setting, "=")
		l.gate(at, "feature-gates", strings.TrimPrefix(strings.TrimSpace(name), "kube:"), strings.TrimSpace(value))
	}
}

func (l *checker) configuration(at place, fields map[string]any) {
	set, _ := fields["featureGates"].(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(set)) {
		l.gate(at, "featureGates", name, fmt.Sprint(set[name]))
	}
}

func (l *checker) gate(at place, list, name, value string) {
	state := release.Gate(l.To, name)
	switch on, _ := strconv.ParseBool(value); {
	case state == "":
	case state == release.Gone:
		l.note(finding.Error, "gates", "remove it from "+list+" in "+at(list), "%s has no feature gate %s", l.To, name)
	case state != strconv.FormatBool(on):
		l.note(finding.Error, "gates", "remove it from "+list+" in "+at(list), "%s has the feature gate %s locked to %s", l.To, name, state)
	}
}

// overrides finds files that would keep components from getting their new definitions.
func (l *checker) overrides() {
	for _, id := range l.ob.IDs() {
		for _, f := range observe.SecondManifests(l.ob.Goal.Host(id), l.ob.Facts[id]) {
			l.note(finding.Error, "overrides", f.Fix, "%s: %s", id, f.Problem)
		}
		for _, v := range []model.Component{model.APIServer, model.ControllerManager, model.Scheduler, model.Kubelet, model.KubeProxy} {
			if f, is := l.ob.ReplacedCommand(id, v); is {
				l.note(finding.Error, "overrides", f.Fix, "%s: %s", id, f.Problem)
			}
		}
	}
}
