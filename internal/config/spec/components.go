package spec

import (
	"net/netip"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	kubeproxy "k8s.io/kube-proxy/config/v1alpha1"
	scheduler "k8s.io/kube-scheduler/config/v1"
	kubelet "k8s.io/kubelet/config/v1beta1"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/util/lists"
)

var flagName = regexp.MustCompile(`^[a-z0-9][a-zA-Z0-9-]*$`)

// ComponentNames are the keys that spec.components may have.
func ComponentNames() []string { return tagged[Spec]("Components", "keys") }

func validateFlags(r *report, components map[string]Component) {
	known := ComponentNames()
	for _, name := range sorted(components) {
		path := child("spec.components", name)
		if !slices.Contains(known, name) {
			r.bad(path, oneOf(known), "unknown component%s", didYouMean(name, known))
			continue
		}
		validateArgs(r, path+".extraArgs", name, components[name].ExtraArgs)
		validateEnvs(r, path+".extraEnvs", name, components[name].ExtraEnvs)
		validateVolumes(r, path+".extraVolumes", name, components[name].ExtraVolumes)
	}
}

func validateArgs(r *report, at, component string, args map[string]Values) {
	for _, flag := range sorted(args) {
		here, values := child(at, flag), args[flag]
		if len(values) == 0 && r.origins.Adopted() && r.lost(component, flag) {
			continue // the running version may still have it
		}
		if len(values) == 0 && validateFlag(r, here, component, flag, "") { // in an adopted cluster, this removes the flag
			r.badIfNew(here, "a value, or a list of values", "it has no value")
		}
		for i, value := range values {
			path := here
			if len(values) > 1 {
				path = item(here, i)
			}
			if validateFlag(r, path, component, flag, value) {
				validateValue(r, path, component, flag, value)
			}
		}
		warnRepeated(r, here, component, flag, values)
	}
}

// validateFlag reports whether the file may set the flag.
func validateFlag(r *report, path, component, flag, value string) bool {
	bare := strings.TrimLeft(flag, "-")
	reason, isOwned := owned[component][bare]
	switch {
	case isOwned:
		r.note(Issue{Path: path, Problem: "quorate manages this flag: " + reason, Next: "remove it"})
	case bare != flag:
		r.bad(path, shown(bare), "%s has leading dashes", shown(flag))
	case strings.Contains(flag, "="):
		r.bad(path, "the flag name as the key and its value as the value", "%s includes a value", shown(flag))
	case !flagName.MatchString(flag):
		r.bad(path, "a flag name without leading dashes", "%s is not a flag", shown(flag))
	case strings.ContainsFunc(value, unicode.IsControl):
		// A line break would start a new setting in the unit file.
		r.bad(path, "text on one line", "%U in its value", firstControl(value))
	case len(r.flags[component]) > 0 && !slices.Contains(r.flags[component], flag),
		!release.Listed(r.kubernetes) && r.lost(component, flag):
		r.bad(path, "one of its flags: "+component+" --help", "%s has no flag %s in this version%s", component, shown(flag),
			didYouMean(flag, r.flags[component]))
	default:
		warnInsecure(r, path, component, flag, value)
		return true
	}
	return false
}

func (r *report) lost(component, flag string) bool {
	return release.Lost(component, r.versionOf(component), flag)
}

func firstControl(s string) rune {
	r, _ := utf8.DecodeRuneInString(s[strings.IndexFunc(s, unicode.IsControl):])
	return r
}

// didYouMean returns "; did you mean x?", or "" if no candidate is close.
func didYouMean(word string, candidates []string) string {
	if near := nearest(word, candidates); near != "" {
		return "; did you mean " + near + "?"
	}
	return ""
}

// validateConfigurations decodes the component configurations strictly into Kubernetes' own types, and checks them.
func validateConfigurations(r *report, c *Cluster) {
	var k kubelet.KubeletConfiguration
	validateConfiguration(r, "kubeletConfiguration", c.Spec.KubeletConfiguration, &k, kubelet.SchemeGroupVersion.String())
	validateKubelet(r, c, &k)
	for i, server := range c.Spec.clusterDNS() {
		if _, err := netip.ParseAddr(server); err != nil {
			r.bad(item("spec.kubeletConfiguration.clusterDNS", i), "an IP address", "%s is not valid", shown(server))
		}
	}
	validateConfiguration(r, "kubeSchedulerConfiguration", c.Spec.KubeSchedulerConfiguration, &scheduler.KubeSchedulerConfiguration{},
		scheduler.SchemeGroupVersion.String())
	refuseLaterSchedulerFields(r, c.Spec.KubeSchedulerConfiguration)
	var p kubeproxy.KubeProxyConfiguration
	validateConfiguration(r, "kubeProxyConfiguration", c.Spec.KubeProxyConfiguration, &p, kubeproxy.SchemeGroupVersion.String())
	validateSyncPeriods(r, string(c.Spec.Network.ProxyMode), &p)
}

func validateConfiguration(r *report, key string, given map[string]any, into any, apiVersion string) {
	if len(given) == 0 {
		return
	}
	v := reflect.ValueOf(into).Elem()
	d := &decoder{report: r, root: reflect.TypeFor[struct{}]()}
	d.value(toNode(reflect.ValueOf(given)), v, "spec."+key)
	for _, must := range [][2]string{{"apiVersion", apiVersion}, {"kind", v.Type().Name()}} {
		if got, there := given[must[0]]; there && got != must[1] {
			r.bad("spec."+key+"."+must[0], must[1], "does not match the type of this configuration")
		}
	}
	if release.Listed(r.kubernetes) {
		validateFields(r, "spec."+key+".", rulesOf(key, r.fields[key]), given)
	}
	validateGates(r, "spec."+key+".featureGates", given["featureGates"])
	warnTooNew(r, key, given)
	warnInsecureFields(r, key, given)
	for _, path := range sorted(ownedFields[key]) {
		if _, set := at(given, strings.Split(path, ".")); set {
			r.note(Issue{Path: "spec." + key + "." + path, Problem: "quorate manages this field: " + ownedFields[key][path], Next: "remove it"})
		}
	}
}

// clusterDNS returns the servers in spec.kubeletConfiguration.clusterDNS.
func (s Spec) clusterDNS() []string {
	servers, _ := s.KubeletConfiguration["clusterDNS"].([]any)
	return lists.Map(servers, func(server any) string { text, _ := server.(string); return text })
}

// PodDNS returns the address of the DNS server that pods query first.
func (s Spec) PodDNS() (string, error) {
	if servers := s.clusterDNS(); len(servers) > 0 {
		return servers[0], nil
	}
	return s.Network.DNSIP()
}

// at returns the value of a nested key.
func at(m map[string]any, path []string) (any, bool) {
	v, ok := m[path[0]]
	if !ok || len(path) == 1 {
		return v, ok
	}
	inner, _ := v.(map[string]any)
	return at(inner, path[1:])
}

// Values is one string, or a list of them.
type Values []string

// Last returns the value that takes effect for a single-valued flag, or "" if there is none.
func (v Values) Last() string {
	if len(v) == 0 {
		return ""
	}
	return v[len(v)-1]
}
