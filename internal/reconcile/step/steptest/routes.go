package steptest

import (
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
)

// Routing selects the routes by which the hosts of a goal reach the API and etcd.
type Routing string

// The routes. Local is what Want uses: each host has a node-local load balancer, and each API server connects to all etcd members.
const (
	Local    Routing = ""
	Fixed    Routing = "fixed"    // all workers use only the first control plane node
	Shared   Routing = "shared"   // workers use a load balancer on the workers lb1 and lb2
	Outside  Routing = "outside"  // workers use an external load balancer
	Balanced Routing = "balanced" // like Local, and API servers also reach etcd through the load balancer
	Builtin  Routing = "builtin"  // like Balanced, with quorate-lb as the load balancer
	Virtual  Routing = "virtual"  // like Builtin, with a virtual IP on lb1 and lb2, or else on the control plane nodes
	HAProxy  Routing = "haproxy"  // workers use a virtual IP on lb1 and lb2, which are not nodes
	// KubeadmFixed is Kubeadm without an endpoint: all clients use only the first control plane node.
	KubeadmFixed Routing = "kubeadm-fixed"
	// KubeadmOutside is Kubeadm behind an external load balancer.
	KubeadmOutside Routing = "kubeadm-outside"
	// KubeadmNamed is Kubeadm behind an external load balancer, with the same endpoint name.
	KubeadmNamed Routing = "kubeadm-named"
	// KubeadmBuiltin is Kubeadm with quorate-lb, and KubeadmHAProxy is Kubeadm with a virtual IP on lb1 and lb2.
	KubeadmBuiltin Routing = "kubeadm-builtin"
	KubeadmHAProxy Routing = "kubeadm-haproxy"
	// KubeadmVirtual is KubeadmBuiltin with a virtual IP on the control plane nodes.
	KubeadmVirtual Routing = "kubeadm-virtual"
	Kubeadm        Routing = "kubeadm" // like Local, with static pods; each API server uses its local etcd member
)

// WantBy is like Want, with the given routes.
func WantBy(kind Routing, cps, workers string) model.Cluster {
	c := Want(cps, workers)
	controlPlane := Hosts(cps)
	for _, id := range c.IDs() {
		if kind != Shared && strings.HasPrefix(string(id), "lb") {
			c.Put(id, loadBalancer(kind, controlPlane))
			continue
		}
		c.Edit(id, func(h *model.Host) {
			switch kind {
			case Fixed:
				detour(h, model.Route{Kind: model.FixedServer, Backends: model.SetOf(controlPlane.List()[0])})
			case Shared:
				detour(h, model.Route{Kind: model.SharedBalancer, Backends: controlPlane, Carriers: Hosts("lb1 lb2")})
			case Outside:
				detour(h, model.Route{Kind: model.SharedBalancer, Backends: controlPlane})
				named(h, model.NoRoute, c.Hosts[id])
				h.EndpointUp = model.Is(true)
			case HAProxy:
				detour(h, model.Route{Kind: model.SharedAddress})
				named(h, model.SharedAddress, c.Hosts[id])
			case Balanced, Builtin, Virtual:
				balanced(h, kind, controlPlane)
				if alone := c.Hosts["lb1"].Roles == 0; kind == Virtual && alone && h.Roles.Has(model.ControlPlane) {
					router(h, controlPlane)
				}
			default:
				kubeadms(h, id, kind, controlPlane, c.Hosts[id])
			}
		})
	}
	switch kind {
	case Kubeadm, KubeadmNamed, KubeadmBuiltin, KubeadmHAProxy, KubeadmVirtual:
		publish(&c, controlPlane, "api:8443", "https://api:8443")
	case KubeadmOutside:
		publish(&c, controlPlane, "lb:6443", "https://lb:6443")
	case KubeadmFixed:
		publish(&c, controlPlane, string(controlPlane.List()[0])+":6443", "")
	}
	return c
}

// kubeadms sets the routes of a host in a kubeadm cluster.
func kubeadms(h *model.Host, id model.HostID, kind Routing, controlPlane model.HostSet, was model.Host) {
	switch kind {
	case Kubeadm:
		byKubeadm(h, id)
		setEndpoint(h, "api:8443", "127.0.0.1:8443")
	case KubeadmBuiltin, KubeadmVirtual:
		by := model.Is(model.Balancer.String() + "-" + controlPlane.String())
		h.Components[model.Nginx], h.Components[model.Balancer] = model.ComponentState{}, model.ComponentState{Disk: by, Running: by}
		h.VIPHeld, h.Router = model.Is(false), model.Is(false)
		if kind == KubeadmVirtual && h.Roles.Has(model.ControlPlane) {
			router(h, controlPlane)
		}
		byKubeadm(h, id)
		setEndpoint(h, "api:8443", "127.0.0.1:8443")
	case KubeadmHAProxy:
		detour(h, model.Route{Kind: model.SharedAddress})
		named(h, model.SharedAddress, was)
		byKubeadm(h, id)
		setEndpoint(h, "api:8443", "vip:8443")
	case KubeadmOutside:
		detour(h, model.Route{Kind: model.SharedBalancer, Backends: controlPlane})
		byKubeadm(h, id)
		setEndpoint(h, "lb:6443", "lb:6443")
	case KubeadmNamed:
		detour(h, model.Route{Kind: model.SharedBalancer, Backends: controlPlane})
		named(h, model.NoRoute, was)
		byKubeadm(h, id)
		setEndpoint(h, "api:8443", "")
		h.EndpointUp, h.ProxyServer = model.Is(true), model.Known[string]{}
	case KubeadmFixed:
		first := controlPlane.List()[0]
		detour(h, model.Route{Kind: model.FixedServer, Backends: model.SetOf(first)})
		byKubeadm(h, id)
		setEndpoint(h, string(first)+":6443", string(first)+":6443")
	}
}

// balanced routes an API server to etcd through its node-local load balancer.
func balanced(h *model.Host, kind Routing, controlPlane model.HostSet) {
	h.VIPHeld, h.Router = model.Is(false), model.Is(false)
	if kind != Balanced {
		by := model.Is(model.Balancer.String() + "-" + controlPlane.String())
		h.Components[model.Nginx], h.Components[model.Balancer] = model.ComponentState{}, model.ComponentState{Disk: by, Running: by}
	}
	if kind == Balanced || h.Roles.Has(model.ControlPlane) {
		h.EtcdBackends = model.Is(controlPlane)
	}
	if h.Roles.Has(model.ControlPlane) {
		h.EtcdVia = model.Is(model.Route{Kind: model.LocalBalancer})
		by := model.Is(model.APIServer.String() + " by a balancer") // independent of the members
		h.Components[model.APIServer] = model.ComponentState{Disk: by, Running: by}
	}
}

// setEndpoint sets the servers of admin.conf and kube-proxy on a kubeadm host.
func setEndpoint(h *model.Host, endpoint, at string) {
	if h.Roles.Has(model.ControlPlane) {
		h.AdminServer = model.Is("https://" + endpoint)
	}
	h.ProxyServer = model.Is(at)
}

// publish adds the objects that kubeadm stores in the cluster.
func publish(c *model.Cluster, controlPlane model.HostSet, endpoint, inConfig string) {
	for _, a := range []string{"kubeadm", "kube-proxy"} {
		c.Addons[a] = model.Valid(a + "-" + controlPlane.String() + "-" + endpoint)
	}
	url := model.Is("https://" + endpoint)
	c.Published = model.Published{ClusterInfo: url, KubeProxy: url, KubeadmConfig: model.Is(inConfig)}
}

// loadBalancer returns a host with that role. It runs nothing unless the routes use it.
func loadBalancer(kind Routing, controlPlane model.HostSet) model.Host {
	h := model.Host{Roles: model.LoadBalancerHost, Reached: model.Is(true), Obstacle: model.Is(""), Packages: model.Is(model.Set[string]{}),
		System: model.Valid("sys-lb"), Binaries: model.Is(""), Images: model.Is(model.Set[string]{}), Keys: model.Is(model.PublicKeys),
		Certs: model.NotInstalled(), Backends: model.Is(model.HostSet{}), EtcdBackends: model.Is(model.HostSet{}),
		NameResolvesTo: model.Is(model.NoRoute)}
	if kind == Virtual {
		h.Backends = model.Is(controlPlane)
		router(&h, controlPlane)
	}
	if kind == HAProxy || kind == KubeadmHAProxy {
		h.Backends, h.VIPHeld, h.NameResolvesTo = model.Is(controlPlane), model.Is(true), model.Is(model.SharedAddress)
		for v, d := range map[model.Component]string{model.HAProxy: "haproxy-" + controlPlane.String(), model.Keepalived: "keepalived"} {
			h.Components[v] = model.ComponentState{Disk: model.Is(d), Running: model.Is(d)}
		}
	}
	return h
}

// router makes a host's quorate-lb a VRRP router.
func router(h *model.Host, controlPlane model.HostSet) {
	by := model.Is(model.Balancer.String() + "-" + controlPlane.String() + "-vip")
	h.Components[model.Balancer] = model.ComponentState{Disk: by, Running: by}
	h.VIPHeld, h.Router = model.Is(true), model.Is(true)
}

// byKubeadm turns a host's control plane into static pods, which refer to no other host. kube-proxy becomes a DaemonSet.
func byKubeadm(h *model.Host, id model.HostID) {
	h.Components[model.KubeProxy] = model.ComponentState{}
	if !h.Roles.Has(model.ControlPlane) {
		return
	}
	h.EtcdVia = model.Is(model.Route{Kind: model.EachDirectly, Backends: model.SetOf(id)})
	for _, v := range []model.Component{model.Etcd, model.APIServer, model.ControllerManager, model.Scheduler} {
		by := model.Is(v.String() + " by kubeadm")
		h.Components[v] = model.ComponentState{Disk: by, Running: by, Pod: true}
	}
}

// detour removes the node-local load balancer, and gives a worker a different route.
func detour(h *model.Host, w model.Route) {
	h.Components[model.Nginx] = model.ComponentState{}
	h.Backends, h.NameResolvesTo = model.Is(model.HostSet{}), model.Is(model.NoRoute)
	if h.Roles.Has(model.ControlPlane) {
		return
	}
	h.Via = model.Is(w)
	by := model.Is(model.Kubelet.String() + " by " + w.String())
	h.Components[model.Kubelet] = model.ComponentState{Disk: by, Running: by}
}

// named points the endpoint's name elsewhere. The kubelet keeps using the name, so its configuration does not change.
func named(h *model.Host, to model.RouteKind, was model.Host) {
	h.NameResolvesTo, h.System = model.Is(to), model.Valid(h.System.Or(model.Installed{}).Digest+" "+to.String())
	h.Components[model.Kubelet] = was.Components[model.Kubelet]
}

// MadeBy is like Made, with the given routes.
func MadeBy(kind Routing, cps, workers string) model.Cluster {
	w := WantBy(kind, cps, workers)
	was := Nothing()
	for name := range w.Addons {
		was.Addons[name] = model.NotInstalled()
	}
	c := plan.Make(Fresh(w, was), w, step.Rules()).Last()
	for id, h := range w.Hosts { // the DaemonSet starts its pods without a step
		c.Edit(id, func(to *model.Host) { to.ProxyServer = h.ProxyServer })
	}
	return c
}
