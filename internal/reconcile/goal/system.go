package goal

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// HostsPath is the hosts file, in which quorate manages one block. The digest under this path covers only that block.
const HostsPath = "/etc/hosts"

// ForwardIPv6 is the sysctl that enables IPv6 forwarding.
const ForwardIPv6 = "net.ipv6.conf.all.forwarding"

// LayoutOn returns the paths on one host, which may have its own container runtime, or entries in spec.adopted.hostPaths and hostUnits.
func (g *Goal) LayoutOn(id model.HostID) layout.Layout {
	at := HostLayout(*cmp.Or(g.clusterLayout, &g.Layout), g.adopted(), string(id))
	if h, ok := g.Hosts[id]; ok && h.Inputs.Layout.CRIO {
		return at.WithCRIO()
	} else if ok && h.Inputs.Layout.OnDocker() {
		return at.WithDocker()
	}
	return at
}

// System holds the OS settings that quorate manages on a host.
type System struct {
	Files      []host.File
	Modules    []string
	Sysctls    map[string]string
	HostsBlock string
	CloudInit  bool // the host has cloud-init, so Files includes those from keepNames
}

// namedNodes returns the nodes in a host's block in /etc/hosts. Only an API server may need the name of a worker, so other hosts list
// only the control plane nodes and themselves, and do not change when a worker joins. Names that are already listed stay.
func namedNodes(in component.Inputs, listed []string) []topology.Node {
	return lists.Where(in.Nodes, func(n topology.Node) bool {
		return in.Self.ControlPlane || n.ControlPlane || n.Name == in.Self.Name || slices.Contains(listed, n.Name)
	})
}

func system(in component.Inputs, listed []string) System {
	s := System{
		Modules:    []string{"br_netfilter", "overlay"},
		Sysctls:    map[string]string{"net.ipv4.ip_forward": "1", "net.bridge.bridge-nf-call-iptables": "1"},
		HostsBlock: topology.HostsBlock(in.Spec.ControlPlaneEndpoint, in.EndpointResolvesTo(), namedNodes(in, listed), in.Former()...),
	}
	if n := in.Spec.Network; strings.Contains(n.PodCIDR+n.ServiceCIDR, ":") {
		s.Sysctls[ForwardIPv6], s.Sysctls["net.ipv6.conf.default.forwarding"], s.Sysctls["net.bridge.bridge-nf-call-ip6tables"] = "1", "1", "1"
	}
	if in.Spec.KubeletConfiguration["protectKernelDefaults"] == true {
		// The kubelet then refuses to start instead of setting these. Its other requirements are the kernel's defaults.
		s.Sysctls["vm.overcommit_memory"], s.Sysctls["kernel.panic"], s.Sysctls["kernel.panic_on_oops"] = "1", "10", "1"
	}
	if n := in.Self; n.LoadBalancer { // it is not a Kubernetes node
		s.Modules, s.Sysctls = nil, nil
	}
	sysctls := lists.Map(slices.Sorted(maps.Keys(s.Sysctls)), func(k string) string { return k + " = " + s.Sysctls[k] })
	text := func(p string, lines []string) host.File { return ownFile(p, strings.Join(lines, "\n")+"\n") }
	at, socket := in.Layout.Own, "unix://"+in.Layout.Containerd.Socket
	s.Files = []host.File{
		{Path: at.Marker, Content: []byte(in.Cluster + "\n"), Mode: 0o644},
		text(at.Modules, s.Modules),
		text(at.Sysctls, sysctls),
	}
	if in.OwnRuntime {
		s.Files = append(s.Files, text(at.Runtime, []string{socket}))
	}
	return s
}

// ownFile returns a configuration file with a header that says that quorate manages it.
func ownFile(path, text string) host.File {
	return host.File{Path: path, Content: []byte("# Written by quorate; changes are overwritten.\n" + text), Mode: 0o644}
}

// Sums returns the digests of all files that System writes, by path.
func (s System) Sums() map[string]string {
	out := map[string]string{HostsPath: host.Sum([]byte(s.HostsBlock))}
	for _, f := range s.Files {
		out[f.Path] = host.Sum(f.Content)
	}
	return out
}

// Digest returns the digest by which a host's settings are compared.
func (s System) Digest() string { return service.DiskDigest(s.Sums()) }

// CNIPlugins returns the CNI plugins to install on a node: those for quorate's own pod network, plus those that another pod network may
// need.
func (g *Goal) CNIPlugins() []string {
	if g.Bridged() {
		return lists.Without(cniPlugins, []string{"firewall", "ptp"})
	}
	return slices.Clone(cniPlugins)
}

var cniPlugins = []string{"bridge", "loopback", "host-local", "portmap", "firewall", "ptp"}

// EtcdBinaries are the binaries of an etcd release.
var EtcdBinaries = []string{"etcd", "etcdctl", "etcdutl"}

var runtime = []string{"containerd", "containerd-shim-runc-v2", "runc"}

// InstallsRuntime reports whether any host gets the cluster file's versions of containerd and runc.
func (g *Goal) InstallsRuntime() bool {
	for _, h := range g.Hosts {
		if s := h.Services[model.Containerd]; s != nil && !s.IsAdopted() && !h.Origin.Found() && !h.Inputs.OwnRuntime &&
			!h.Inputs.PackagedRuntime {
			return true
		}
	}
	return false
}

// Needed returns the binaries and images that quorate uploads to a cluster's hosts of one architecture.
func Needed(file *spec.Cluster, arch string) artifact.Needed {
	if slices.Contains(file.Spec.CPUArchs(), arch) && !slices.ContainsFunc(file.Spec.Hosts, func(h spec.Host) bool {
		return h.CPUArch() == arch && (h.Has(spec.RoleControlPlane) || h.Has(spec.RoleWorker))
	}) { // such as an etcd-only member
		return artifact.Needed{Binaries: EtcdBinaries}
	}
	if file.Spec.Origins().Cloned(model.Kubelet) {
		return artifact.Needed{Binaries: unitSpares(file)}
	}
	n := artifact.Flavour(file.Spec.Kubernetes.Flavour, file.Spec.Addons.MetricsServer)
	if file.Spec.ImageRepository != "" {
		return n.WithoutImages()
	}
	return n
}

// binaries returns the binaries that a host needs, keyed by the path of their symlinks.
func (g *Goal) binaries(in component.Inputs, built Built) map[string]artifact.File {
	n, names := in.Self, map[string][]string{}
	put := func(dir string, binaries ...string) {
		for _, p := range binaries {
			names[p] = lists.Add(names[p], path.Join(dir, p))
		}
	}
	if n.ControlPlane || n.Worker {
		put(g.Layout.Bin, "crictl", "kubelet", "kube-proxy")
		put(g.Layout.CNI.Bin, g.CNIPlugins()...)
		if !in.Layout.CRIO {
			put(g.Layout.Bin, "ctr")
		}
		if !in.OwnRuntime && !in.PackagedRuntime {
			put(g.Layout.Bin, runtime...)
		}
	}
	if component.Table[model.Balancer].On(in) {
		put(g.Layout.Bin, artifact.Balancer)
	}
	if n.Etcd {
		put(g.Layout.Bin, EtcdBinaries...)
	}
	if n.ControlPlane {
		put(g.Layout.Bin, "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl")
	}
	out := map[string]artifact.File{}
	for _, f := range built.Binaries {
		for _, at := range names[f.Name] {
			out[at] = f
		}
	}
	return out
}

// VersionLink returns the path of the versioned symlink that a binary's main symlink points to. It shows which version a host has, and
// means that a different build of the same version is not a change.
func (g *Goal) VersionLink(binary string) string {
	return path.Join(g.Layout.Own.Versions, binary+"@"+g.Artifacts.Versions.Of(binary))
}

// binariesDigest returns the digest by which a host's binaries are compared. It covers only their versions.
func (g *Goal) binariesDigest(h *Host) string {
	if len(h.Binaries) == 0 {
		return h.NoBinaries
	}
	return service.DiskDigest(g.Links(h))
}

// Links returns the desired target of each symlink to a binary on a host.
func (g *Goal) Links(h *Host) map[string]string {
	m := map[string]string{}
	for at, f := range h.Binaries {
		m[at] = g.VersionLink(f.Name)
	}
	return m
}

// MovedBy returns the component whose restart switches a binary's symlink to the new version. A component that crashes before then
// restarts with its old version, and so is never newer than the server that it connects to.
func (h *Host) MovedBy(binary string) (model.Component, bool) {
	if slices.Contains(runtime, binary) || binary == "ctr" {
		binary = model.Containerd.String()
	}
	for v, s := range h.Services {
		if c := model.Component(v); s != nil && s.Version != "" && !h.Inputs.Pods[c] && c.String() == binary {
			return c, true
		}
	}
	return 0, false
}

// Need is a dependency on a distribution package: the command or file that shows it is installed, and the package's name in each
// distribution family.
type Need struct {
	Command, Debian, RedHat string
}

// NeedsOf returns the packages that a host needs.
func (g *Goal) NeedsOf(id model.HostID) []Need {
	if h, wanted := g.Hosts[id]; wanted {
		return h.needs
	}
	return (&Host{}).packages(g.Layout)
}

// packages returns the packages needed to run the host's services and to observe it.
func (h *Host) packages(at layout.Layout) []Need {
	out := []Need{{"curl", "curl", "curl"}, {"ip", "iproute2", "iproute"}, {"ss", "iproute2", "iproute"}}
	node := h.Node.ControlPlane || h.Node.Worker
	if node || h.Node.Etcd {
		out = append(out, Need{"nft", "nftables", "nftables"})
	}
	if node { // the kubelet and the portmap plugin need iptables
		out = append(out, Need{"iptables", "iptables", "iptables-nft"}, Need{"modprobe", "kmod", "kmod"})
	}
	if of := h.Inputs.Spec; node && of.Network.ProxyMode == "ipvs" && of.Kubernetes.Flavour != spec.FlavourKubeadm { // a pod has its own
		out = append(out, Need{"ipset", "ipset", "ipset"})
	}
	if h.Inputs.PackagedRuntime {
		out = append(out, Need{layout.PackagedContainerd, "containerd", "containerd"})
	}
	if h.Services[model.Nginx] != nil {
		out = append(out, Need{"nginx", "nginx-light", "nginx"}, Need{at.Nginx.Stream, "libnginx-mod-stream", "nginx-mod-stream"})
	}
	if h.Inputs.Layout.CRIO && h.Inputs.Spec.ImageRepository == "" { // CRI-O can only pull images, not import them
		out = append(out, Need{"skopeo", "skopeo", "skopeo"}, Need{"tar", "tar", "tar"})
	}
	if h.Services[model.HAProxy] != nil {
		out = append(out, Need{at.HAProxy.Binary, "haproxy", "haproxy"})
	}
	if h.Services[model.Keepalived] != nil {
		out = append(out, Need{at.Keepalived.Binary, "keepalived", "keepalived"})
	}
	return out
}
