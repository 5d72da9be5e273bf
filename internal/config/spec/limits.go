package spec

import (
	"maps"
	"reflect"
	"strconv"
	"strings"
	"time"

	kubelet "k8s.io/kubelet/config/v1beta1"

	"quorate.dev/quorate/internal/config/release"
)

// This file applies what `make versions` reads from the sources of the kubelet and kube-proxy.

// withinLimits checks a value against the limits of its field. A value of the wrong type is the decoder's to report.
func withinLimits(f release.Field) rule {
	if strings.HasPrefix(f.Limits[0], "=") {
		return among("value", strings.Split(strings.Join(f.Limits, "")[1:], "=")...)
	}
	return func(value string) Issue {
		n, err := strconv.ParseFloat(value, 64)
		unit := ""
		if strings.HasSuffix(f.Type, "Duration") {
			var d time.Duration
			d, err = time.ParseDuration(value)
			n, unit = d.Seconds(), "s"
		}
		if err != nil || n == 0 && !strings.HasPrefix(f.Type, "*") { // the component cannot tell this 0 from an absent field
			return Issue{}
		}
		for _, limit := range f.Limits {
			text := strings.TrimLeft(limit, "<=>")
			switch bound, _ := strconv.ParseFloat(text, 64); {
			case limit == "<"+text && n < bound:
				return mistake(value, "is out of range", "", "at least "+text+unit)
			case limit == "<="+text && n <= bound:
				return mistake(value, "is out of range", "", "more than "+text+unit)
			case limit == ">"+text && n > bound:
				return mistake(value, "is out of range", "", "at most "+text+unit)
			}
		}
		return Issue{}
	}
}

// renamedFlags are the kubelet's flags whose field is not just the flag's name in camel case.
var renamedFlags = map[string]string{"pod-manifest-path": "staticPodPath", "pod-max-pids": "podPidsLimit",
	"registry-qps": "registryPullQPS", "event-qps": "eventRecordQPS", "minimum-image-ttl-duration": "imageMinimumGCAge",
	"image-gc-high-threshold": "imageGCHighThresholdPercent", "image-gc-low-threshold": "imageGCLowThresholdPercent",
	"rotate-server-certificates": "serverTLSBootstrap", "reserved-cpus": "reservedSystemCPUs", "kube-api-content-type": "contentType"}

// SetsKubeletField reports whether a kubelet flag overrides a top-level field of its configuration.
func SetsKubeletField(flag, field string) bool {
	return field == renamedFlags[flag] && field != "" || strings.EqualFold(field, strings.ReplaceAll(flag, "-", ""))
}

// kubeletFlagRule is the rule of the field that a flag overrides, or nil.
func (r *report) kubeletFlagRule(flag string) rule {
	fields := r.fields["kubeletConfiguration"]
	for name, by := range rulesOf("kubeletConfiguration", fields) {
		if !SetsKubeletField(flag, name) {
			continue
		}
		if strings.HasPrefix(fields[name].Type, "[]") {
			return each(by)
		}
		return by
	}
	return nil
}

// rulesOf returns the generated and the hand-written rules of a configuration, by path.
func rulesOf(key string, fields map[string]release.Field) map[string]rule {
	rules := map[string]rule{}
	for name, f := range fields {
		if len(f.Limits) > 0 {
			rules[name] = withinLimits(f)
		}
	}
	maps.Copy(rules, fieldRules[key])
	return rules
}

// numberOutside refuses the numbers that match one of the limits, such as <0.
func numberOutside(limits ...string) rule { return withinLimits(release.Field{Limits: limits}) }

// durationOutside is the same for durations, with limits in seconds. It accepts 0.
func durationOutside(limits ...string) rule {
	return withinLimits(release.Field{Type: "Duration", Limits: limits})
}

// warnTooNew warns of fields that only a later version has. The component logs them and starts.
func warnTooNew(r *report, key string, given map[string]any) {
	fields := r.fields[key]
	for _, name := range sorted(fields) {
		outer, nested := fields[parent(name)]
		value, _ := at(given, strings.Split(name, "."))
		if path := "spec." + key + "." + name; value != nil && fields[name].Type == "" && (!nested || outer.Type != "") && !r.wasUnread(path) {
			r.warn(Unused, path, "", "has no effect: only later versions of Kubernetes have this field")
		}
	}
}

// kubeletFields is release.Fields with the top-level fields that only the library has, because it can be newer than every listed version.
func kubeletFields(version string) map[string]release.Field {
	fields := release.Fields("kubelet", version)
	if !release.Listed(version) {
		return fields
	}

	for _, f := range fieldsOf(reflect.TypeFor[kubelet.KubeletConfiguration]()) {
		if _, isListed := fields[f.key]; !isListed && f.key != "apiVersion" && f.key != "kind" {
			fields[f.key] = release.Field{}
		}
	}
	return fields
}
