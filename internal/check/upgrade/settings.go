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
	"quorate.dev/quorate/internal/util/lists"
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
	if file.Spec.Adopted == nil {
		l.proxyMode(file.Spec.Network.ProxyMode)
	}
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
	for _, flag := range slices.Sorted(maps.Keys(args)) {
		unknown := len(known) > 0 && !slices.Contains(known, flag)
		t, version := l.firstWith(binary, func(v string) bool { return release.Lost(binary, v, flag) || unknown && (v == l.To || v == l.etcd) })
		if len(args[flag]) > 0 && version != "" {
			t.under("these flags are no longer accepted", binary+" --"+flag).
				note(finding.Error, "flags", "remove it from "+at(flag), "%s %s has no flag --%s", binary, version, flag)
		}
		for item := range strings.SplitSeq(strings.Join(args[flag], ","), ",") {
			l.value(at, binary, flag, item)
		}
	}
}

// value checks a flag's value, or one item of it.
func (l *checker) value(at place, binary, flag, item string) {
	if of, names := nameLists[binary+" "+flag]; names {
		name := listedName(item)
		if t, version := l.firstWith(binary, func(v string) bool { return release.Dropped(of.kind, name, v) }); version != "" {
			fix := "remove it from " + flag + " in " + at(flag)
			if name == "PodSecurityPolicy" {
				fix = "migrate to Pod Security Admission, then " + fix
			}
			t.note(finding.Error, "flags", fix, "%s %s has no %s %s", binary, version, of.noun, name)
		}
	}
	switch flag {
	case "feature-gates":
		name, value, _ := strings.Cut(item, "=")
		l.gate(at, flag, strings.TrimPrefix(strings.TrimSpace(name), "kube:"), strings.TrimSpace(value))
	case "proxy-mode":
		l.proxyMode(item)
	case "cloud-provider":
		if ends := release.InTreeClouds[item]; l.crosses(ends) {
			l.before(ends).under("this in-tree cloud provider is no longer available", item).note(finding.Error, "flags",
				"deploy its cloud-controller-manager, and set cloud-provider to external in "+at(flag),
				"the in-tree cloud provider %s is not available in %s", item, ends)
		}
	}
}

// TooNew finds flags that are known to be newer than the version of a cluster file, which may have been written for a later one.
func TooNew(file *spec.Cluster, place func(path string) string) Report {
	l, version := checker{Sources: Sources{Place: place}}, file.Spec.Kubernetes.Version
	for _, name := range lists.Without(slices.Sorted(maps.Keys(file.Spec.Components)), []string{"etcd"}) {
		args := file.Spec.Components[name].ExtraArgs
		for _, flag := range slices.Sorted(maps.Keys(args)) {
			if len(args[flag]) > 0 && release.NotYet(name, version, flag) {
				l.note(finding.Error, "flags", "until the cluster is upgraded, remove it from "+l.key("spec.components."+name+".extraArgs")(flag),
					"%s %s does not have the flag --%s yet", name, version, flag)
			}
		}
	}
	return l.Report
}

func (l *checker) configuration(at place, fields map[string]any) {
	l.proxyMode(fields["mode"])
	set, _ := fields["featureGates"].(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(set)) {
		l.gate(at, "featureGates", name, fmt.Sprint(set[name]))
	}
}

func (l *checker) gate(at place, list, name, value string) {
	on, _ := strconv.ParseBool(value)
	t, version := l.firstWith("", func(v string) bool {
		state := release.Gate(v, name)
		return state != "" && state != strconv.FormatBool(on)
	})
	t = t.under("these feature gates are removed or locked", name)
	switch state := release.Gate(version, name); {
	case version == "":
	case state == release.Gone:
		t.note(finding.Error, "gates", "remove it from "+list+" in "+at(list), "%s has no feature gate %s", version, name)
	default:
		t.note(finding.Error, "gates", "remove it from "+list+" in "+at(list), "%s has the feature gate %s locked to %s", version, name, state)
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
