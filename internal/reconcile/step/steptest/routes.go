package steptest

import (
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
)

// Ways selects the routes by which the hosts of a goal reach the API and etcd.
type Ways string

// The routes. Local is what Want uses: each host has a node-local load balancer, and each API server connects to all etcd members.
const (
	Local    Ways = ""
	Fixed    Ways = "fixed"    // all workers use only the first control plane node
	Shared   Ways = "shared"   // workers use a load balancer on the workers lb1 and lb2
	Outside  Ways = "outside"  // workers use an external load balancer
	Balanced Ways = "balanced" // like Local, and API servers also reach etcd through the load balancer
	Builtin  Ways = "builtin"  // like Balanced, with quorate-lb as the load balancer
	Virtual  Ways = "virtual"  // like Builtin, with a virtual IP on lb1 and lb2, or else on the control plane nodes
	HAProxy  Ways = "haproxy"  // workers use a virtual IP on lb1 and lb2, which are not nodes
	// KubeadmFixed is Kubeadm without an endpoint: all clients use only the first control plane node.
	KubeadmFixed Ways = "kubeadm-fixed"
	// KubeadmOutside is Kubeadm behind an external load balancer.
	KubeadmOutside Ways = "kubeadm-outside"
	// KubeadmNamed is Kubeadm behind an external load balancer, with the same endpoint name.
	KubeadmNamed Ways = "kubeadm-named"
	// KubeadmBuiltin is Kubeadm with quorate-lb, and KubeadmHAProxy is Kubeadm with a virtual IP on lb1 and lb2.
	KubeadmBuiltin Ways = "kubeadm-builtin"
	KubeadmHAProxy Ways = "kubeadm-haproxy"
	// KubeadmVirtual is KubeadmBuiltin with a virtual IP on the control plane nodes.
	KubeadmVirtual Ways = "kubeadm-virtual"
	Kubeadm        Ways = "kubeadm" // like Local, with static pods; each API server uses its local etcd member
)

// WantBy is like Want, with the given routes.
func WantBy(ways Ways, cps, workers string) model.Cluster {
	c := Want(cps, workers)
	masters := Hosts(cps)
	for _, id := range c.IDs() {
		if ways != Shared && strings.HasPrefix(string(id), "lb") {
			c.Put(id, loadBalancer(ways, masters))
			continue
		}
		c.Edit(id, func(h *model.Host) {
			switch ways {
			case Fixed:
				detour(h, model.Route{Kind: model.FixedServer, Backends: model.SetOf(masters.List()[0])})
			case Shared:
				detour(h, model.Route{Kind: model.SharedBalancer, Backends: masters, Carriers: Hosts("lb1 lb2")})
			case Outside:
				detour(h, model.Route{Kind: model.SharedBalancer, Backends: masters})
				named(h, model.NoRoute, c.Hosts[id])
				h.EndpointUp = model.Is(true)
			case HAProxy:
				detour(h, model.Route{Kind: model.SharedAddress})
				named(h, model.SharedAddress, c.Hosts[id])
			case Balanced, Builtin, Virtual:
				balanced(h, ways, masters)
				if alone := c.Hosts["lb1"].Roles == 0; ways == Virtual && alone && h.Roles.Has(model.ControlPlane) {
					router(h, masters)
				}
			default:
				kubeadms(h, id, ways, masters, c.Hosts[id])
			}
		})
	}
	switch ways {
	case Kubeadm, KubeadmNamed, KubeadmBuiltin, KubeadmHAProxy, KubeadmVirtual:
		publish(&c, masters, "api:8443", "https://api:8443")
	case KubeadmOutside:
		publish(&c, masters, "lb:6443", "https://lb:6443")
	case KubeadmFixed:
		publish(&c, masters, string(masters.List()[0])+":6443", "")
	}
	return c
}

// kubeadms sets the routes of a host in a kubeadm cluster.
func kubeadms(h *model.Host, id model.HostID, ways Ways, masters model.HostSet, was model.Host) {
	switch ways {
	case Kubeadm:
		byKubeadm(h, id)
		leads(h, "api:8443", "127.0.0.1:8443")
	case KubeadmBuiltin, KubeadmVirtual:
		by := model.Is(model.Balancer.String() + "-" + masters.String())
		h.Components[model.Nginx], h.Components[model.Balancer] = model.ComponentState{}, model.ComponentState{Disk: by, Running: by}
		h.VIPHeld, h.Router = model.Is(false), model.Is(false)
		if ways == KubeadmVirtual && h.Roles.Has(model.ControlPlane) {
			router(h, masters)
		}
		byKubeadm(h, id)
		leads(h, "api:8443", "127.0.0.1:8443")
	case KubeadmHAProxy:
		detour(h, model.Route{Kind: model.SharedAddress})
		named(h, model.SharedAddress, was)
		byKubeadm(h, id)
		leads(h, "api:8443", "vip:8443")
	case KubeadmOutside:
		detour(h, model.Route{Kind: model.SharedBalancer, Backends: masters})
		byKubeadm(h, id)
		leads(h, "lb:6443", "lb:6443")
	case KubeadmNamed:
		detour(h, model.Route{Kind: model.SharedBalancer, Backends: masters})
		named(h, model.NoRoute, was)
		byKubeadm(h, id)
		leads(h, "api:8443", "")
		h.EndpointUp, h.ProxyServer = model.Is(true), model.Known[string]{}
	case KubeadmFixed:
		first := masters.List()[0]
		detour(h, model.Route{Kind: model.FixedServer, Backends: model.SetOf(first)})
		byKubeadm(h, id)
		leads(h, string(first)+":6443", string(first)+":6443")
	}
}

// balanced routes an API server to etcd through its node-local load balancer.
func balanced(h *model.Host, ways Ways, masters model.HostSet) {
	h.VIPHeld, h.Router = model.Is(false), model.Is(false)
	if ways != Balanced {
		by := model.Is(model.Balancer.String() + "-" + masters.String())
		h.Components[model.Nginx], h.Components[model.Balancer] = model.ComponentState{}, model.ComponentState{Disk: by, Running: by}
	}
	if ways == Balanced || h.Roles.Has(model.ControlPlane) {
		h.EtcdBackends = model.Is(masters)
	}
	if h.Roles.Has(model.ControlPlane) {
		h.EtcdVia = model.Is(model.Route{Kind: model.LocalBalancer})
		by := model.Is(model.APIServer.String() + " by a balancer") // independent of the members
		h.Components[model.APIServer] = model.ComponentState{Disk: by, Running: by}
	}
}

// leads sets the servers of admin.conf and kube-proxy on a kubeadm host.
func leads(h *model.Host, endpoint, at string) {
	if h.Roles.Has(model.ControlPlane) {
		h.AdminServer = model.Is("https://" + endpoint)
	}
	h.ProxyServer = model.Is(at)
}

// publish adds the objects that kubeadm stores in the cluster.
func publish(c *model.Cluster, masters model.HostSet, endpoint, inConfig string) {
	for _, a := range []string{"kubeadm", "kube-proxy"} {
		c.Addons[a] = model.Valid(a + "-" + masters.String() + "-" + endpoint)
	}
	url := model.Is("https://" + endpoint)
	c.Published = model.Published{ClusterInfo: url, KubeProxy: url, KubeadmConfig: model.Is(inConfig)}
}

// loadBalancer returns a host with that role. It runs nothing unless the routes use it.
func loadBalancer(ways Ways, masters model.HostSet) model.Host {
	h := model.Host{Roles: model.LoadBalancerHost, Reached: model.Is(true), Obstacle: model.Is(""), Packages: model.Is(model.Set[string]{}),
		System: model.Valid("sys-lb"), Binaries: model.Is(""), Images: model.Is(model.Set[string]{}), Keys: model.Is(model.PublicKeys),
		Certs: model.NotInstalled(), Backends: model.Is(model.HostSet{}), EtcdBackends: model.Is(model.HostSet{}),
		NameResolvesTo: model.Is(model.NoRoute)}
	if ways == Virtual {
		h.Backends = model.Is(masters)
		router(&h, masters)
	}
	if ways == HAProxy || ways == KubeadmHAProxy {
		h.Backends, h.VIPHeld, h.NameResolvesTo = model.Is(masters), model.Is(true), model.Is(model.SharedAddress)
		for v, d := range map[model.Component]string{model.HAProxy: "haproxy-" + masters.String(), model.Keepalived: "keepalived"} {
			h.Components[v] = model.ComponentState{Disk: model.Is(d), Running: model.Is(d)}
		}
	}
	return h
}

// router makes a host's quorate-lb a VRRP router.
func router(h *model.Host, masters model.HostSet) {
	by := model.Is(model.Balancer.String() + "-" + masters.String() + "-vip")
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
func MadeBy(ways Ways, cps, workers string) model.Cluster {
	w := WantBy(ways, cps, workers)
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
