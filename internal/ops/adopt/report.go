package adopt

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/lists"
)

// Report describes an adopted cluster, as text or JSON. It contains no secrets.
type Report struct {
	Cluster      string        `json:"cluster"`
	From         string        `json:"from"`
	Tool         string        `json:"tool"` // the installer that ran kubeadm; empty if none was recognized
	Kubernetes   string        `json:"kubernetes"`
	Topology     string        `json:"topology"`
	Etcd         string        `json:"etcd"`
	Endpoint     string        `json:"endpoint"`  // kubeadm's; empty if there is none
	LoadBalancer string        `json:"frontDoor"` // how the nodes reach the API servers
	PodDNS       string        `json:"podDNS"`
	Versions     []Version     `json:"versions"`
	Hosts        []HostReport  `json:"hosts"`
	Certificates []Certificate `json:"certificates"`
	Differences  []Difference  `json:"differences"`
	Workloads    []string      `json:"workloads"` // those of kube-system and of the pod network
	CNI          []string      `json:"cni"`
	Plugin       string        `json:"networkPlugin,omitempty"` // if it is one that quorate knows
	Webhooks     []string      `json:"webhooks"`
	APIServices  []string      `json:"apiServices"`
	References   []Reference   `json:"references"`
	Oddities     Findings      `json:"oddities"`
	Timers       []Timer       `json:"timers"`
	Undoes       []string      `json:"rerunWouldUndo"`
	Kept         []string      `json:"leftAsFound"`
	Missing      []string      `json:"protectionsNotThereYet"`
}

// Version is one version of a component, and the hosts that run it.
type Version struct {
	Component string   `json:"component"`
	Version   string   `json:"version"`
	Hosts     []string `json:"hosts"`
}

// HostReport describes one host in a Report.
type HostReport struct {
	Name    string   `json:"name"`
	Address string   `json:"address"`
	Roles   []string `json:"roles"`
	Reached bool     `json:"reached"`
	Why     string   `json:"why,omitempty"`
	OS      string   `json:"os,omitempty"`
	Runtime string   `json:"runtime,omitempty"`
	Way     string   `json:"way,omitempty"` // the API server URL that its kubelet uses
}

// Difference is a deviation from kubeadm's defaults.
type Difference struct {
	Host  string `json:"host"`
	Where string `json:"where"`
	What  string `json:"what"`
}

// Reference is a file that contains the address of a control plane node or an etcd member.
type Reference struct {
	Host string `json:"host"`
	Path string `json:"path"`
}

// Make returns the cluster file and the report. If no valid file can describe the cluster, it returns the report and an error.
func (f Survey) Make() (text []byte, r Report, err error) {
	f.Machines = slices.Clone(f.Machines) // some are renamed
	m := &maker{Survey: f}
	if err := m.compose(); err != nil {
		return nil, Report{}, err
	}
	r = m.report()
	head := fmt.Sprintf("# Written by quorate adopt on %s. Anything that this file does not specify keeps its existing configuration.\n",
		f.Options.Now.UTC().Format(time.DateOnly))
	body, err := spec.Marshal(&m.file)
	if err != nil {
		return nil, r, err
	}
	text = append([]byte(head), body...)
	if _, _, err := spec.Parse("the generated file", text); err != nil {
		return nil, r, fmt.Errorf("this cluster cannot be adopted, because its file would be invalid:\n%w", err)
	}
	return text, r, nil
}

func (m *maker) report() Report {
	r := Report{Cluster: m.file.Metadata.Name, From: m.file.Spec.Adopted.From,
		Topology: cmp.Or(m.file.Spec.Etcd.Topology, spec.TopologyStacked),
		Endpoint: m.endpoint(), LoadBalancer: m.access, Versions: m.running(), Hosts: []HostReport{},
		Certificates: []Certificate{}, Differences: []Difference{}, Workloads: []string{}, CNI: []string{},
		Webhooks:    append([]string{}, m.API.Webhooks...),
		APIServices: append([]string{}, m.API.APIServices...), References: []Reference{}, Kept: leftAsFound, Missing: missing}
	r.Tool, r.Kubernetes, r.Etcd, r.Timers = m.tool(), m.file.Spec.Kubernetes.Version, m.describeEtcd(), m.timers()
	r.Undoes = m.undoes(r.Tool)
	r.PodDNS, _ = m.file.Spec.PodDNS() // an invalid range is reported with the file
	for _, h := range m.file.Spec.Hosts {
		i := slices.IndexFunc(m.Machines, func(x Machine) bool { return x.Name == h.Name })
		x := m.Machines[i]
		one := HostReport{Name: h.Name, Address: h.Address, Roles: h.Roles, Reached: x.Seen.Err == nil, OS: x.Seen.OS,
			Way: x.Seen.Server}
		if x.Node != nil {
			one.Runtime = x.Node.Runtime
		}
		if x.Seen.Err != nil {
			one.Why = host.Reason(x.Seen.Err, h.Name)
		}
		r.Hosts = append(r.Hosts, one)
		r.Certificates = append(r.Certificates, x.certificates(m.Options.Now)...)
		r.Differences = append(r.Differences, m.differences(x)...)
		for _, at := range x.Seen.References {
			r.References = append(r.References, Reference{x.Name, at})
		}
		r.Plugin = cmp.Or(r.Plugin, networkPlugin(x.Seen.CNI))
		for _, at := range slices.Sorted(maps.Keys(x.Seen.CNI)) {
			r.CNI = append(r.CNI, x.Name+": "+at)
		}
	}
	for _, w := range m.API.Workloads {
		if w.Namespace == "kube-system" || w.Network {
			what := fmt.Sprintf("%s %s/%s (%s)", w.Kind, w.Namespace, w.Name, strings.Join(w.Images, ", "))
			if w.Network {
				what += ", provides the pod network"
			}
			r.Workloads = append(r.Workloads, what)
		}
	}
	m.checkCluster(r)
	r.Oddities = m.findings
	return r
}

// leftAsFound lists what quorate changes on adopted hosts only if the cluster file requests it.
var leftAsFound = []string{"the container runtime and its configuration", "the kubelets' units, drop-ins, flags and configuration",
	"the load balancer in front of the API servers", "the pod network", "kernel modules, sysctls and packages",
	"the control plane's flags, volumes and images", "kube-proxy and CoreDNS", "the names, subjects and key algorithms of certificates"}

// missing are the safeguards that the first change adds.
var missing = []string{"the hosts have no marker file, so another cluster file could claim them",
	"no host records that etcd was bootstrapped, so a wiped host could be mistaken for the first member of a new cluster",
	"the cluster has no copy of its file, so only your copy tells which hosts were removed"}

// describeEtcd describes how etcd runs and whether quorate manages it.
func (m *maker) describeEtcd() string {
	on := strings.Join(names(m.members()), ", ")
	switch {
	case m.cc.Etcd.External == nil:
		return "static pods on " + cmp.Or(on, "the control plane nodes") + "; managed by quorate"
	case m.file.Spec.Adopted.EtcdUnit:
		return "a systemd unit on " + on + "; managed by quorate"
	}
	return "external, at " + strings.Join(m.cc.Etcd.External.Endpoints, ", ") + "; not managed by quorate"
}

// running returns the versions of all components.
func (m *maker) running() (out []Version) {
	by := map[[2]string][]string{}
	add := func(component, version, host string) {
		if version != "" {
			by[[2]string{component, version}] = append(by[[2]string{component, version}], host)
		}
	}
	for _, x := range m.reached() {
		for _, c := range spec.KubeadmPods {
			add(c, imageTag(x.Seen, c), x.Name)
		}
	}
	for _, x := range m.members() {
		if _, pod := x.Seen.Manifest("etcd"); !pod {
			add("etcd", x.Member.Version, x.Name)
		}
	}
	for _, n := range m.API.Nodes {
		add("kubelet", n.Kubelet, n.Name)
		add("runtime", n.Runtime, n.Name)
	}
	for of, hosts := range by {
		slices.Sort(hosts)
		out = append(out, Version{of[0], of[1], hosts})
	}
	slices.SortFunc(out, func(a, b Version) int {
		return cmp.Or(cmp.Compare(a.Component, b.Component), cmp.Compare(a.Version, b.Version))
	})
	return out
}

// networkPlugin names the plugin of the CNI configuration that a runtime would choose among files, or returns "".
func networkPlugin(files map[string]string) string {
	first, _ := lists.Find(slices.Sorted(maps.Keys(files)), func(at string) bool {
		return slices.Contains([]string{".conf", ".conflist", ".json"}, path.Ext(at))
	})
	return inspect.ParseCNI(files[first]).Plugin()
}
