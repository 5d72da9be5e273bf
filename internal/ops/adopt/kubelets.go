package adopt

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"

	kubelet "k8s.io/kubelet/config/v1beta1"
	strictjson "sigs.k8s.io/json"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/render/kubeletconfig"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed kubeletdefaults.yaml
var kubeletDefaults []byte

// perHost are the fields that follow from the cluster file or from the host, or that quorate relies on.
var perHost = []string{"apiVersion", "kind", "address", "port", "healthzBindAddress", "healthzPort", "providerID", "podCIDR",
	"clusterDomain", "registerNode", "registerWithTaints", "staticPodPath", "containerRuntimeEndpoint", "imageServiceEndpoint",
	"cgroupDriver", "kubeletCgroups", "tlsCertFile", "tlsPrivateKeyFile"}

// preparedCgroups are the fields that name a cgroup which has to exist before the kubelet starts.
var preparedCgroups = []string{"cgroupRoot", "kubeReservedCgroup", "systemReservedCgroup", "systemCgroups"}

// kubelets records the kubelet configuration for new nodes: the most common one among the workers, or among all nodes if there are no
// workers. Adopted kubelets keep their own until a field is edited.
func (m *maker) kubelets() {
	for _, x := range lists.Where(m.nodes(), func(x Machine) bool { return x.Seen.KubeletErr != nil }) {
		m.note(x.Name, "the kubelet's configuration cannot be parsed: %v", "it is not used as a model for new nodes", x.Seen.KubeletErr)
	}
	m.kubeletRoot()
	var config map[string]any
	if nodes := m.modelNodes(func(s Seen) bool { return s.Kubelet != nil }); len(nodes) > 0 {
		config = m.modelKubelet(nodes).Seen.Kubelet
	} else if err := yaml.Unmarshal([]byte(m.API.Kubelet), &config); err != nil || len(config) == 0 {
		m.warn("", "new nodes get quorate's own kubelet settings", "set spec.kubeletConfiguration, especially clusterDNS",
			"no kubelet configuration could be read, either on a node or in the ConfigMap kube-system/kubelet-config")
		return
	}
	if driver, _ := config["cgroupDriver"].(string); driver != "" && driver != "systemd" {
		m.note("", "the kubelets use the cgroup driver %s", "new nodes use the systemd driver", driver)
	}
	settings, dropped := m.portable(config)
	if len(dropped) > 0 {
		m.note("", "these kubelet settings depend on the host or are unknown to quorate: %s", "new nodes do not get them",
			strings.Join(dropped, ", "))
	}
	if len(settings) > 0 {
		m.file.Spec.KubeletConfiguration = settings
	}
}

// modelNodes returns the workers that can serve as a model for new nodes or, if there are none, the other nodes that can.
func (m *maker) modelNodes(usable func(Seen) bool) []Machine {
	nodes := lists.Where(m.nodes(), func(x Machine) bool { return usable(x.Seen) })
	if workers := lists.Where(nodes, Machine.isWorker); len(workers) > 0 {
		return workers
	}
	return nodes
}

// modelKubelet returns the node whose kubelet settings most nodes share, and reports those that differ from it.
func (m *maker) modelKubelet(nodes []Machine) Machine {
	settings, texts, count := map[string]map[string]any{}, map[string]string{}, map[string]int{}
	for _, x := range nodes {
		settings[x.Name], _ = m.portable(x.Seen.Kubelet)
		text, _ := json.Marshal(settings[x.Name]) // it was parsed from JSON
		texts[x.Name] = string(text)
		count[string(text)]++
	}
	best := slices.MaxFunc(nodes, func(a, b Machine) int { return count[texts[a.Name]] - count[texts[b.Name]] })
	for _, x := range nodes {
		own, model := settings[x.Name], settings[best.Name]
		keys := lists.Set(slices.AppendSeq(slices.Collect(maps.Keys(own)), maps.Keys(model)))
		if keys = lists.Where(keys, func(k string) bool { return !reflect.DeepEqual(own[k], model[k]) }); len(keys) > 0 {
			m.note(x.Name, "the kubelet differs from that of %s in %s", "it keeps its settings; new nodes get those of "+best.Name, best.Name,
				strings.Join(keys, ", "))
		}
	}
	lost := lists.Where(slices.Sorted(maps.Keys(best.Seen.flags("kubelet"))), func(flag string) bool {
		_, carried := kubeletconfig.Field(flag)
		return !carried && !slices.Contains(kubeletFlags, flag) && !slices.Contains(routineKubeletFlags, flag)
	})
	if len(lost) > 0 {
		m.note(best.Name, "these kubelet flags have no field in spec.kubeletConfiguration: --%s", "new nodes do not get them",
			strings.Join(lost, ", --"))
	}
	return best
}

// kubeletRoot records the root directory that most of the kubelets have. Storage drivers mount it by its path on every node.
// A stopped kubelet does not count, because its flags are unknown.
func (m *maker) kubeletRoot() {
	nodes := m.modelNodes(func(s Seen) bool { _, known := s.configured("kubelet"); return known })
	if len(nodes) == 0 {
		return
	}
	usual := layout.Kubeadm().Kubelet.Root
	users := map[string][]string{}
	for _, x := range nodes {
		root := path.Clean(cmp.Or(x.Seen.Flag("kubelet", "root-dir"), usual))
		users[root] = append(users[root], x.Name)
	}
	roots := slices.Sorted(maps.Keys(users))
	common := slices.MaxFunc(roots, func(a, b string) int { return len(users[a]) - len(users[b]) })
	if layout.Kubeadm().With(map[string]string{"kubeletRoot": common}, nil, nil).Validate() != nil {
		m.note("", "the kubelets' root directory %q is relative or has special characters", "new nodes use "+usual, common)
		return
	}
	override(&m.file.Spec.Adopted.Paths, "kubeletRoot", common, usual)
	for _, root := range lists.Without(roots, []string{common}) {
		m.note("", "the kubelet's root directory is %s on %s", "new nodes use "+common, root, strings.Join(users[root], ", "))
	}
}

// dockershim reports whether a host's kubelet has dockershim, and is not known to use another runtime.
func (m *maker) dockershim(s Seen) bool {
	_, adapter := s.Process("cri-dockerd")
	return !adapter && !release.NoDockershim.In(m.file.Spec.Kubernetes.Version) && s.Flag("kubelet", "container-runtime") != "remote"
}

// onDocker goes by the Node or, if that does not name a runtime, by the host's processes.
func (x Machine) onDocker() bool {
	if x.Node != nil && x.Node.Runtime != "" {
		return strings.HasPrefix(x.Node.Runtime, "docker://")
	}
	_, docker := x.Seen.Process("dockerd")
	_, kubelet := x.Seen.configured("kubelet")
	return docker && kubelet
}

// routineKubeletFlags are flags that a new node gets from quorate or does not need.
var routineKubeletFlags = []string{"node-ip", "hostname-override", "config-dir", "runtime-cgroups", "client-ca-file", "root-dir", "v",
	"container-runtime", "network-plugin"}

// portable returns the non-default settings that a new node should get, and the names of the settings that cannot be carried over.
func (m *maker) portable(config map[string]any) (settings map[string]any, dropped []string) {
	var defaults map[string]any
	if err := yaml.Unmarshal(kubeletDefaults, &defaults); err != nil {
		panic(err) // the file is embedded
	}
	dns, _ := m.file.Spec.Network.DNSIP() // an invalid range is reported with the file
	defaults["clusterDNS"] = []any{dns}
	settings = withoutDefaults(config, defaults)
	if auth, is := settings["authentication"].(map[string]any); is {
		if delete(auth, "x509"); len(auth) == 0 {
			delete(settings, "authentication")
		}
	}
	if levels, _ := settings["enforceNodeAllocatable"].([]any); slices.ContainsFunc(levels, func(l any) bool {
		return l != "pods" && l != "none" // the others need preparedCgroups
	}) {
		delete(settings, "enforceNodeAllocatable")
		dropped = append(dropped, "enforceNodeAllocatable")
	}
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		file, _ := settings[key].(string)
		switch {
		case slices.Contains(perHost, key), key == "resolvConf" && slices.Contains(layout.ResolvConfs, file):
		case key == "resolvConf", slices.Contains(preparedCgroups, key), !isKubeletSetting(key, settings[key]):
			dropped = append(dropped, key)
		default:
			continue
		}
		delete(settings, key)
	}
	return settings, dropped
}

// isKubeletSetting reports whether the cluster file accepts a setting. The kubelet itself ignores unknown ones.
func isKubeletSetting(key string, value any) bool {
	text, _ := json.Marshal(map[string]any{key: value}) // it was parsed from JSON
	unknown, err := strictjson.UnmarshalStrict(text, new(kubelet.KubeletConfiguration))
	return err == nil && len(unknown) == 0
}

// withoutDefaults returns a copy of config without default values, and without the empty ones that kubeadm writes for unset
// fields. Maps that have no default are kept whole, because the kubelet does not merge them.
func withoutDefaults(config, defaults map[string]any) map[string]any {
	out := map[string]any{}
	for key, value := range config {
		inner, isMap := value.(map[string]any)
		if innerDefaults, nested := defaults[key].(map[string]any); isMap && nested {
			if inner = withoutDefaults(inner, innerDefaults); len(inner) > 0 {
				out[key] = inner
			}
		} else if value != nil && value != "" && value != "0s" && !reflect.DeepEqual(value, defaults[key]) {
			out[key] = value
		}
	}
	return out
}
