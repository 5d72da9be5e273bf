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

// Inputs holds everything that a renderer may depend on.
type Inputs struct {
	Cluster     string    // metadata.name in the cluster file
	Spec        spec.Spec // with defaults applied
	Layout      layout.Layout
	Self        topology.Node
	Nodes       []topology.Node // all current and planned Kubernetes nodes
	Leaving     []topology.Node // hosts that are being removed and may still run pods
	APIServers  []topology.Node
	EtcdMembers []topology.Node // the members that an API server may use; never learners
	Members     []topology.Node // all current and planned etcd members
	// MembersAt has, by name, the previous address of each member that keeps serving there until it is its turn to move.
	MembersAt map[string]string
	// LoadBalancers lists the hosts with the role load-balancer, in the order of the cluster file.
	LoadBalancers []topology.Node

	// Pods is true for each component of Self that runs as a static pod.
	Pods [model.NumComponents]bool

	ImagePause         string
	ImageEtcd          string // like ImageAPIServer, used for static pods
	ImageAPIServer     string
	ImageCoreDNS       string
	ImageMetricsServer string
	// These images are used only in the kubeadm flavour.
	ImageControllerManager, ImageScheduler, ImageKubeProxy string

	// EtcdCluster is the etcd cluster ID in hexadecimal. quorate-lb routes only to members of this cluster.
	EtcdCluster string
	// BalancerSum is the SHA-256 of quorate-lb.
	BalancerSum string

	// StreamModule is the path of nginx's stream module. It is "" for the layout's default, or "builtin" if the module is compiled in.
	StreamModule string

	Patches     []spec.Patch // kubeadm patches, in the order in which they apply
	CNIManifest []byte       // the manifest that spec.network.cni names, if any

	// VRRPPassword is the content of spec.loadBalancer.vip.passwordFile.
	VRRPPassword string

	// Proxy is what listens on the loopback of a worker when the load balancer is of kind local.
	Proxy Proxy
	// ElectionTimeout is the election timeout of an adopted etcd unit, in milliseconds, or "" if the unit sets none.
	ElectionTimeout string

	// The remaining fields are facts about the host Self.
	APIOffLoopback bool           // the API servers listen only on their hosts' own addresses
	ServesAPIPort  bool           // its quorate-lb listens on the API servers' port
	Taken          []string       // ports of former endpoints on which unmanaged load balancers listen
	Interface      string         // the network interface with the host's address; "" until observed
	Near           []netip.Prefix // directly connected networks; empty until observed
	// CADigest identifies its file of the Kubernetes CA, for HAProxy, which must reload that; "" until the CA first changes.
	CADigest string
	// CARotated means that its key file of the Kubernetes CA has been through a rotation, and TwoCAs that one is under way.
	CARotated, TwoCAs bool
	// RuntimeDropIns is the checksum of containerd's drop-ins, or "" if there are none.
	RuntimeDropIns string
	// OwnRuntime is true if the host already had a container runtime, which quorate leaves alone.
	OwnRuntime bool
	// PackagedRuntime is true if quorate runs the distribution's containerd, because its own was too new for the node's first kubelet.
	PackagedRuntime bool
	CgroupV1        bool // no unified cgroup hierarchy; a kubelet ≥ 1.35 must be configured to accept that
	SELinux         bool // SELinux is enabled, whether enforcing or permissive
	OldHost         bool // it is of CentOS 7's age; see host.MinSystemd
	// ResolvConf is the kubelet's resolv.conf; "" means /etc/resolv.conf. With systemd-resolved it is /run/systemd/resolve/resolv.conf,
	// because pods cannot reach a resolver on the host's loopback.
	ResolvConf string
}

// Proxy identifies what forwards a worker's loopback port to the API servers.
type Proxy uint8

// The kinds of Proxy.
const (
	NoProxy      Proxy = iota
	AdoptedProxy       // the nginx or HAProxy that the worker was adopted with
	OwnProxy           // quorate-lb
)

// Renderer renders one service of the host in.Self.
type Renderer func(in Inputs) (service.Service, error)

// before reports whether the cluster's Kubernetes version is older than a minor version such as "v1.36".
func (c Inputs) before(minor string) bool {
	return semver.Compare(semver.MajorMinor(c.Spec.Kubernetes.Version), minor) < 0
}

// localAPIServer returns the URL at which a control plane node's components reach the API. They always use the local server, never the
// endpoint, so that during an upgrade no kubelet or controller manager talks to an older server, which the version skew policy forbids
// (kubernetes#127316).
func (c Inputs) localAPIServer() string {
	if c.APIOffLoopback {
		return c.Layout.APIServer.URL(c.Self.Address)
	}
	return c.Layout.APIServer.URL(layout.Loopback)
}

// server returns the URL that the kubelet and kube-proxy of Self use: the local API server on a control plane node, and the endpoint
// elsewhere.
func (c Inputs) server() string {
	if c.Self.ControlPlane {
		return c.localAPIServer()
	}
	return "https://" + c.Endpoint()
}

// Endpoint returns the host:port at which clients reach the API. If the cluster file sets none, that is the first control plane node, or
// loopback with a load balancer of kind local.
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

// bridged reports whether quorate provides the pod network itself.
func (c Inputs) bridged() bool { return c.Spec.Network.CNI == "bridge" }

// Builtin reports whether the cluster's load balancer is quorate-lb.
func (c Inputs) Builtin() bool { return c.Spec.LoadBalancer.Kind == spec.BuiltinBalancer }

// Former returns the former endpoints that the cluster's load balancers serve in addition to the current one. It omits those with the API
// servers' port, which were an API server or an unmanaged load balancer, and those whose port an unmanaged load balancer still uses on
// this host.
func (c Inputs) Former() (out []string) {
	for _, e := range c.Spec.FormerEndpoints {
		if _, port, err := net.SplitHostPort(e); err == nil && port != c.Layout.APIServer.Port && !slices.Contains(c.Taken, port) {
			out = append(out, e)
		}
	}
	return out
}

// listens returns the ports of all endpoints to serve, starting with port, that of the current endpoint.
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

// nginx reports whether the node-local load balancer is nginx.
func (c Inputs) nginx() bool {
	k := c.Spec.LoadBalancer.Kind
	return k == spec.NginxBalancer || k == ""
}

// Holders returns the hosts that can hold the virtual IP: those with the role load-balancer or, if there are none and quorate-lb is used,
// the control plane nodes.
func (c Inputs) Holders() []topology.Node {
	switch {
	case c.Spec.LoadBalancer.VIP == nil || !c.Spec.LoadBalancer.HasVIP():
		return nil
	case len(c.LoadBalancers) == 0 && c.Builtin():
		return c.APIServers
	}
	return c.LoadBalancers
}

// Holds reports whether Self can hold the virtual IP.
func (c Inputs) Holds() bool {
	return slices.ContainsFunc(c.Holders(), func(n topology.Node) bool { return n.Name == c.Self.Name })
}

// EndpointResolvesTo returns the address that the endpoint's name should resolve to on Self: the node-local load balancer or the virtual
// IP. It returns "" if that is left to DNS.
func (c Inputs) EndpointResolvesTo() string {
	switch c.Spec.LoadBalancer.Kind {
	case spec.HAProxyBalancer:
		return c.Spec.VIPAddress()
	case spec.ExternalBalancer:
		return ""
	}
	if c.Self.LoadBalancer { // it has no node-local load balancer
		return ""
	}
	return layout.Loopback
}

// EtcdBalanced reports whether quorate-lb also routes the API servers to etcd. With kubeadm, they connect to etcd directly.
func (c Inputs) EtcdBalanced() bool { return c.Builtin() && !c.Layout.Origins.Kubeadm() }

// Issuer returns the issuer of service account tokens. It depends only on the DNS domain, so that changing the endpoint never invalidates
// tokens.
func (c Inputs) Issuer() string { return "https://kubernetes.default.svc." + c.Spec.Network.DNSDomain }

// extra returns the user's extraArgs for one component, and the flag that a CA rotation sets in the same way. The values of a repeated
// flag are joined by service.Repeated.
func (c Inputs) extra(component string) map[string]string {
	out := map[string]string{}
	if component == model.ControllerManager.String() && c.CARotated {
		out[SigningFlag] = c.SigningCert()
	}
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

// hostKubelet returns the kubelet settings that apply to Self only.
func (c Inputs) hostKubelet() spec.HostKubelet {
	for _, h := range c.Spec.Hosts {
		if h.Name == c.Self.Name && h.Kubelet != nil {
			return *h.Kubelet
		}
	}
	return spec.HostKubelet{}
}

// environment returns the unit file lines that set the user's extraEnvs for one component.
func (c Inputs) environment(component string) []string {
	return lists.Map(c.Spec.Components[component].ExtraEnvs, func(e spec.Env) string { return edit.Environment(e.Name, e.Value) })
}

// anyAddress returns the wildcard address of Self's IP family.
func (c Inputs) anyAddress() string {
	if strings.Contains(c.Self.Address, ":") {
		return "::"
	}
	return "0.0.0.0"
}
