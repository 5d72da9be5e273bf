package observe

import (
	"maps"
	"net/url"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/lists"
)

// noteRoutes records a host's route to the API servers, its API server's route to etcd, and the backends of its load balancers.
func (o *Observation) noteRoutes(h *model.Host, g *goal.Goal, id model.HostID, f inspect.Facts) {
	h.Via, h.EtcdVia = model.Is(model.Route{}), model.Is(model.Route{})
	h.Backends, h.EtcdBackends = model.Is(model.HostSet{}), model.Is(model.HostSet{})
	h.VIPHeld, h.Router = model.Is(false), model.Is(false)
	if h.Runs(model.Nginx) {
		h.Backends = model.Is(o.HostsAt(g, f.Backends))
	}
	if h.Runs(model.Balancer) {
		f.Balancer.SetBackends(h, g, g.Host(id).Services[model.Nginx] != nil)
		h.Router = f.Balancer.Router
	}
	if h.Runs(model.HAProxy) && !h.Runs(model.Balancer) { // if both run, HAProxy is only draining its connections
		h.Backends = model.Is(o.HostsAt(g, f.Behind))
	}
	if h.Runs(model.APIServer) {
		h.EtcdVia = model.Unknown[model.Route]("its API server's flags could not be observed")
		if len(f.EtcdServers) > 0 {
			h.EtcdVia = model.Is(o.etcdRoute(g, id, f))
		}
		if h.EtcdVia.Is(model.Route{Kind: model.LocalBalancer}) && h.EtcdBackends.Is(model.HostSet{}) {
			h.EtcdBackends = model.Unknown[model.HostSet]("the backends of its etcd load balancer could not be observed")
		}
	}
	if h.Runs(model.Kubelet) {
		h.Via = o.apiRoute(g, id, f)
	}
}

// apiRoute returns the kubelet's route, from what the name in its kubeconfig resolves to on that host, unless its connections show that it
// uses something else.
func (o *Observation) apiRoute(g *goal.Goal, id model.HostID, f inspect.Facts) model.Known[model.Route] {
	u, err := url.Parse(f.Server)
	if err != nil || u.Host == "" {
		return model.Unknown[model.Route]("the kubelet's kubeconfig specifies no server")
	}
	at, port := f.Resolved, u.Port()
	if len(at) == 0 {
		at = []string{u.Hostname()}
	}
	// The hosts file may have another entry for the name besides quorate's.
	_, to := topology.ResolvedTo(f.HostsBlock, u.Hostname(), g.File.Spec.VIPAddress())
	if to != "" && slices.Contains(at, to) && slices.Contains(f.Resolved, to) {
		at = []string{to}
	}
	// An up-to-date kubelet resolves the name on every connection, so its open connections may still go to the previous address.
	want := g.Host(id).Services[model.Kubelet]
	follows := want != nil && f.Services[model.Kubelet].Read == want.Stamp() && len(f.Resolved) > 0
	if to, by := f.ConnectedElsewhere(at, port); len(to) > 0 && !follows {
		at, port = to, by
	}
	if g.Base.Local() && len(lists.Where(at, inspect.Loopback)) == len(at) { // localhost resolves in both address families
		at = at[:1]
	}
	own := port == g.Layout.APIServer.Port
	if own { // the kubelet follows a server that moves
		at = lists.Map(at, g.Readdressed)
	}
	switch {
	case len(at) == 1 && slices.Contains(o.virtualIPs(g), at[0]):
		return model.Is(model.Route{Kind: model.SharedAddress})
	case len(at) == 1 && f.Has(at[0]) && own && !proxied(g, id, f):
		return model.Is(model.Route{Kind: model.OwnServer})
	case len(at) == 1 && f.Has(at[0]) && (inspect.Loopback(at[0]) || g.File.Spec.LoadBalancer.Kind != spec.ExternalBalancer):
		return model.Is(o.localRoute(g, id, f))
	case len(at) == 1 && own && g.IsLost(at[0]):
		return model.Is(model.Route{Kind: model.FixedServer, Backends: model.SetOf(model.HostID(at[0]))})
	case len(at) == 1:
		host, known := o.resident(g, at[0])
		if known && own && (g.Host(host).Node.ControlPlane || o.Facts[host].Up(model.APIServer)) {
			return model.Is(model.Route{Kind: model.FixedServer, Backends: model.SetOf(host)})
		}
		w := model.Route{Kind: model.SharedBalancer, Backends: o.apiServers()}
		if known {
			w.Carriers = model.SetOf(host)
		}
		return model.Is(w)
	}
	// The name has several addresses, each of which is an API server or a load balancer.
	w := model.Route{Kind: model.SharedBalancer}
	for _, a := range at {
		if host, known := o.resident(g, a); known && own {
			w.Backends = w.Backends.With(host)
		}
	}
	if w.Backends.IsEmpty() {
		w.Backends = o.apiServers()
	}
	return model.Is(w)
}

// localRoute returns the route through a load balancer on the host itself. With the kind external, that is an unmanaged one, unless
// quorate's is still there from an earlier kind.
func (o *Observation) localRoute(g *goal.Goal, id model.HostID, f inspect.Facts) model.Route {
	present := func(v model.Component) bool { return f.Services[v].Installed || f.Services[v].PID != 0 }
	if g.File.Spec.LoadBalancer.Kind != spec.ExternalBalancer || slices.ContainsFunc(model.LocalLBs, present) ||
		g.ResolvesTo(f.HostsBlock) == model.LocalBalancer {
		return model.Route{Kind: model.LocalBalancer}
	}
	return model.Route{Kind: model.SharedBalancer, Backends: o.apiServers(), Carriers: model.SetOf(id)}
}

// withoutExternalNginx hides an nginx unit that has the name of quorate's, but is part of an external load balancer.
func withoutExternalNginx(g *goal.Goal, f inspect.Facts) inspect.Facts {
	if g.File.Spec.LoadBalancer.Kind == spec.ExternalBalancer && slices.Contains(f.Foreign, g.Layout.UnitPath(model.Nginx)) {
		f.Services = maps.Clone(f.Services)
		delete(f.Services, model.Nginx)
	}
	return f
}

// proxied reports whether the API server port on a host's loopback belongs to a proxy rather than an API server.
func proxied(g *goal.Goal, id model.HostID, f inspect.Facts) bool {
	nginx := f.Services[model.Nginx].Installed && strings.HasSuffix(g.Base.Endpoint(), ":"+g.Layout.APIServer.Port)
	hasServer := f.Services[model.APIServer].Installed && (!f.Demoting || f.Up(model.APIServer))
	return !g.Host(id).Node.ControlPlane && !hasServer && (g.Base.Local() || f.Up(model.Balancer) || nginx)
}

// virtualIPs returns the virtual IPs of the cluster's load balancers: the one in the file, and any that a Keepalived or quorate-lb still
// has configured.
func (o *Observation) virtualIPs(g *goal.Goal) (out []string) {
	if vip := g.File.Spec.VIPAddress(); vip != "" {
		out = append(out, vip)
	}
	for id, f := range o.Facts {
		if o.balances(g, id) {
			out = append(append(out, f.VIPs...), f.Balancer.Virtual...)
		}
	}
	return out
}

// balances reports whether a host is a load balancer for other hosts, or was until it was removed from the file. What any other host
// reports about a virtual IP is ignored, because it would affect how every route is assessed.
func (o *Observation) balances(g *goal.Goal, id model.HostID) bool {
	if want, named := g.Want.Hosts[id]; named {
		return want.Roles.Has(model.LoadBalancerHost) || want.VIPHeld.Is(true)
	}
	d, left := o.API.Left(id)
	return left && slices.Contains(d.Roles, spec.RoleLoadBalancer)
}

// noteVIPHeld records on each candidate for the virtual IP whether any of them holds it. None is expected to while no API server responds.
// A host that was not observed may hold it.
func (o *Observation) noteVIPHeld(g *goal.Goal, c *model.Cluster) {
	all := o.virtualIPs(g)
	if len(all) == 0 {
		return
	}
	is := model.Is(len(c.Serving()) == 0)
	for _, id := range c.IDs() {
		switch f := o.Facts[id]; {
		case !o.balances(g, id):
		case f.Err == nil && slices.ContainsFunc(f.Addresses, func(a string) bool { return slices.Contains(all, a) }):
			is = model.Is(true)
		case f.Err != nil && is.Is(false):
			is = model.Unknown[bool]("no reachable host holds the virtual IP")
		}
	}
	for _, id := range c.IDs() {
		if h := c.Hosts[id]; h.Up() && (h.Runs(model.Keepalived) || h.Router.Is(true)) && o.balances(g, id) {
			h.VIPHeld = is
			c.Put(id, h)
		}
	}
}

// etcdRoute returns a running API server's route to etcd, which is either direct or through a load balancer on loopback.
func (o *Observation) etcdRoute(g *goal.Goal, id model.HostID, f inspect.Facts) model.Route {
	w := model.Route{Kind: model.EachDirectly}
	if g.Layout.Origins.EtcdUnmanaged() && !g.Host(id).Node.Etcd { // any name or load balancer counts as all members
		for _, n := range g.Base.EtcdMembers {
			w.Backends = w.Backends.With(model.HostID(n.Name))
		}
		return w
	}
	for _, server := range f.EtcdServers {
		u, err := url.Parse(server)
		switch {
		case err != nil || !inspect.Loopback(u.Hostname()):
			w.Backends = w.Backends.With(o.at(g, server))
		case u.Port() == g.Layout.Etcd.ClientPort:
			w.Backends = w.Backends.With(id)
		case len(f.EtcdServers) == 1:
			return model.Route{Kind: model.LocalBalancer}
		}
	}
	return w
}

// apiServers returns the presumed backends of an unmanaged load balancer: the hosts whose API servers are running or, while all of them
// are down, installed.
func (o *Observation) apiServers() model.HostSet {
	var running, installed model.HostSet
	for id, f := range o.Facts {
		if f.Err == nil && f.Up(model.APIServer) {
			running = running.With(id)
		}
		if f.Err == nil && f.Services[model.APIServer].Installed {
			installed = installed.With(id)
		}
	}

	if running.IsEmpty() {
		return installed
	}
	return running
}

// resident returns the host that an address or name permanently belongs to. A floating address, such as a virtual IP, belongs to no host.
func (o *Observation) resident(g *goal.Goal, address string) (model.HostID, bool) {
	for id, h := range g.Hosts {
		if h.Node.Address == address || string(id) == address {
			return id, true
		}
	}
	for _, n := range g.Base.APIServers { // it serves at its previous address until it is its turn to move
		if f := o.Facts[model.HostID(n.Name)]; f.Has(address) && slices.Contains(f.Previous(n.Address), address) {
			return model.HostID(n.Name), true
		}
	}
	for id, n := range o.API.Nodes { // a node that is being removed still serves its clients
		if n.Address == address && g.Hosts[id] == nil {
			return id, true
		}
	}
	return o.secondAddressOf(g, address)
}
