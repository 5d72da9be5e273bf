package component

import (
	"net"
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/lists"
)

// Context is all that a renderer may know.
type Inputs struct {
	Cluster     string    // metadata.name of the file
	Spec        spec.Spec // with its defaults filled in
	Layout      layout.Layout
	Self        topology.Node
	Nodes       []topology.Node // every host that is, or is to be, a Kubernetes node
	Leaving     []topology.Node // hosts that leave and may still run pods
	APIServers  []topology.Node
	EtcdMembers []topology.Node // the members an API server may ask; learners do not belong here
	Members     []topology.Node // all hosts that are, or are to be, members of etcd
	// LoadBalancers are the hosts with that role, in the file's order.
	LoadBalancers []topology.Node

	// Pods are the components of Self that run as static pods.
	Pods [model.NumComponents]bool

	ImagePause         string
	ImageEtcd          string // with ImageAPIServer, for static pods
	ImageAPIServer     string
	ImageCoreDNS       string
	ImageMetricsServer string
	// These run in images in the kubeadm flavour only.
	ImageControllerManager, ImageScheduler, ImageKubeProxy string

	// EtcdCluster is etcd's cluster id in hexadecimal: the way to etcd leads to
	// members of this cluster only.
	EtcdCluster string
	// BalancerSum is the SHA-256 of quorate-lb.
	BalancerSum string

	// StreamModule is nginx's stream module, "" for the layout's, or
	// "builtin" where nginx has it compiled in.
	StreamModule string

	Patches     []spec.Patch // of kubeadm's static pods, in the order in which they apply
	CNIManifest []byte       // the manifest that spec.network.cni names, if it names one

	// VRRPPassword is what spec.loadBalancer.vip.passwordFile holds.
	VRRPPassword string

	// Proxy is what listens on the loopback of a worker when the load balancer is of kind local.
	Proxy Proxy
	// ElectionTimeout is that of an adopted etcd unit, in milliseconds; "" when it sets none.
	ElectionTimeout string

	// Facts of the host Self.
	ServesAPIPort bool           // its quorate-lb listens on the API servers' port
	Taken         []string       // ports of former endpoints at which others' load balancers listen there
	Interface     string         // the network interface that has its address; "" while that was not seen
	Near          []netip.Prefix // the networks that it reaches without a router; none while that was not seen
	// OwnRuntime says that its container runtime was there before, and stays as it is.
	OwnRuntime bool
	CgroupV1   bool // the host has no unified cgroup hierarchy; a kubelet ≥ 1.35 must be told
	SELinux    bool // it is enabled, whether enforcing or permissive
	// ResolvConf is the kubelet's resolv.conf; "" means /etc/resolv.conf. With
	// systemd-resolved it is /run/systemd/resolve/resolv.conf, or pods would be
	// sent to a loopback resolver.
	ResolvConf string
}

// Proxy says what forwards a worker's loopback to the API servers.
type Proxy uint8

// The proxies.
const (
	NoProxy      Proxy = iota
	AdoptedProxy       // the nginx or HAProxy that the worker was adopted with
	OwnProxy           // quorate-lb
)

// Renderer makes one service of the host ctx.Self.
type Renderer func(sc Inputs) (service.Service, error)

// before says that the cluster's Kubernetes is older than a minor (v1.36).
func (c Inputs) before(minor string) bool {
	return semver.Compare(semver.MajorMinor(c.Spec.Kubernetes.Version), minor) < 0
}

// localAPIServer is how a control plane's own components reach the API: always
// their own server, never the endpoint, so that during an upgrade no kubelet or
// controller-manager talks to a server older than itself, which the version skew
// policy forbids (kubernetes#127316).
func (c Inputs) localAPIServer() string { return c.Layout.APIServer.URL(layout.Loopback) }

// server is the API server that the kubelet and kube-proxy of Self talk to:
// its own on a control plane, the endpoint elsewhere.
func (c Inputs) server() string {
	if c.Self.ControlPlane {
		return c.localAPIServer()
	}
	return "https://" + c.Endpoint()
}

// Endpoint is where clients reach the API servers, as host:port: that of the
// file, or without one the first control plane itself.
func (c Inputs) Endpoint() string {
	if len(c.APIServers) == 0 || c.Spec.ControlPlaneEndpoint != "" {
		return c.Spec.ControlPlaneEndpoint
	}
	if c.Local() {
		return net.JoinHostPort(layout.Loopback, c.Layout.APIServer.Port)
	}
	return net.JoinHostPort(c.APIServers[0].Address, c.Layout.APIServer.Port)
}

// Local reports whether every node reaches the API on its own loopback, at the API servers' port.
func (c Inputs) Local() bool { return c.Spec.LoadBalancer.Kind == spec.LocalBalancer }

// bridged says whether quorate itself makes the pod network.
func (c Inputs) bridged() bool { return c.Spec.Network.CNI == "bridge" }

// Builtin says whether quorate-lb is the hosts' load balancer, and leads API
// servers to etcd as well.
func (c Inputs) Builtin() bool { return c.Spec.LoadBalancer.Kind == spec.BuiltinBalancer }

// Former are the endpoints of before that the cluster's load balancers serve beside
// the new one. One with the API servers' own port was a server itself or somebody
// else's load balancer, and stays as it is; so does one at which such a load balancer
// still listens on the host.
func (c Inputs) Former() (out []string) {
	for _, e := range c.Spec.FormerEndpoints {
		if _, port, err := net.SplitHostPort(e); err == nil && port != c.Layout.APIServer.Port && !slices.Contains(c.Taken, port) {
			out = append(out, e)
		}
	}
	return out
}

// listens are the ports on which the endpoints are served, the present one's first.
func (c Inputs) listens(port string) []string {
	out := []string{port}
	for _, e := range c.Former() {
		_, p, _ := net.SplitHostPort(e)
		out = lists.Add(out, p)
	}
	// After a change from kind local, the worker's clients use that port until they have moved.
	api := c.Layout.APIServer.Port
	if c.ServesAPIPort && slices.ContainsFunc(c.Spec.FormerEndpoints, func(e string) bool { return strings.HasSuffix(e, ":"+api) }) {
		out = lists.Add(out, api)
	}
	return out
}

// nginx says that each host has one of nginx.
func (c Inputs) nginx() bool {
	k := c.Spec.LoadBalancer.Kind
	return k == spec.NginxBalancer || k == ""
}

// Holders are the hosts one of which holds the virtual address: load balancers, or
// with quorate-lb on every host the control planes.
func (c Inputs) Holders() []topology.Node {
	switch {
	case c.Spec.LoadBalancer.VIP == nil || !c.Spec.LoadBalancer.HasVIP():
		return nil
	case len(c.LoadBalancers) == 0 && c.Builtin():
		return c.APIServers
	}
	return c.LoadBalancers
}

// Holds says that Self is one of them.
func (c Inputs) Holds() bool {
	return slices.ContainsFunc(c.Holders(), func(n topology.Node) bool { return n.Name == c.Self.Name })
}

// EndpointResolvesTo is the address that the endpoint's name means on the hosts of the
// cluster: each host's own balancer, or the virtual address. "" leaves it to DNS.
func (c Inputs) EndpointResolvesTo() string {
	switch c.Spec.LoadBalancer.Kind {
	case spec.HAProxyBalancer:
		return c.Spec.VIPAddress()
	case spec.ExternalBalancer:
		return ""
	}
	if c.Self.LoadBalancer { // it has no balancer for itself then
		return ""
	}
	return layout.Loopback
}

// EtcdBalanced says that the hosts' load balancer leads API servers to etcd as
// well. Those of kubeadm ask the member beside them.
func (c Inputs) EtcdBalanced() bool { return c.Builtin() && !c.Layout.Origins.Kubeadm() }

// Issuer is the issuer of service-account tokens. It depends on the DNS domain
// only: a change of the endpoint must never make tokens invalid.
func (c Inputs) Issuer() string { return "https://kubernetes.default.svc." + c.Spec.Network.DNSDomain }

// extra are the user's own flags for one component. A flag that is given several
// times has its values side by side: see workload.Repeated.
func (c Inputs) extra(component string) map[string]string {
	out := map[string]string{}
	for flag, values := range c.Spec.Components[component].ExtraArgs {
		out[flag] = service.Repeated(values)
	}
	if component == "kubelet" {
		for flag, values := range c.hostKubelet().ExtraArgs {
			out[flag] = service.Repeated(values)
		}
	}
	return out
}

// hostKubelet is what the kubelet of Self gets beside what all get.
func (c Inputs) hostKubelet() spec.HostKubelet {
	for _, h := range c.Spec.Hosts {
		if h.Name == c.Self.Name && h.Kubelet != nil {
			return *h.Kubelet
		}
	}
	return spec.HostKubelet{}
}

// environment are lines of a unit with the user's own variables for one component.
func (c Inputs) environment(component string) []string {
	return lists.Map(c.Spec.Components[component].ExtraEnvs, func(e spec.Env) string { return edit.Environment(e.Name, e.Value) })
}

// anyAddress is the address that listens on all interfaces of Self's family.
func (c Inputs) anyAddress() string {
	if strings.Contains(c.Self.Address, ":") {
		return "::"
	}
	return "0.0.0.0"
}
