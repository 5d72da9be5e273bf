package model

import "slices"

// RouteKind is how a host reaches a service.
type RouteKind uint8

// The kinds of ways.
const (
	NoRoute        RouteKind = iota
	OwnServer                // the server of the same host
	EachDirectly             // every backend is asked; none of them may be one that does not answer as it should
	LocalBalancer            // the balancer of the same host
	SharedBalancer           // a balancer or virtual address that hosts share
	FixedServer              // one server and no other: a cluster without endpoint
	// SharedAddress is the virtual IP of the cluster's own load balancers. Which hosts can hold it, and their backends, are
	// facts about those hosts: see Host.Carries and Host.Backends.
	SharedAddress
)

func (k RouteKind) String() string {
	return [...]string{"none", "local server", "direct connections", "node-local load balancer", "shared load balancer", "one fixed server",
		"virtual IP"}[k]
}

// Route is how a host reaches API servers, or its API server reaches etcd.
type Route struct {
	Kind RouteKind
	// Backends are the hosts whose servers it routes to. The backends of a node-local load balancer are facts about that load
	// balancer: see Host.Backends and Host.EtcdBackends.
	Backends HostSet
	// Carriers are the hosts that a shared load balancer runs on; any one is enough. If empty, they are unknown and not
	// evaluated.
	Carriers HostSet
}

// String formats the route for messages.
func (w Route) String() string {
	s := w.Kind.String()
	if !w.Backends.IsEmpty() {
		s += " (" + w.Backends.String() + ")"
	}
	if !w.Carriers.IsEmpty() {
		s += " on " + w.Carriers.String()
	}
	return s
}

// through is the way with the backends of the host's own balancer, if it goes
// through that; none when the balancer does not run.
func (h *Host) through(w Route, balanced Known[HostSet]) Route {
	if w.Kind != LocalBalancer {
		return w
	}
	if !h.HasLocalLB() {
		return Route{}
	}
	w.Backends = balanced.Or(HostSet{})
	return w
}

// apiWay is how the host reaches API servers; what is unknown leads nowhere.
func (h *Host) apiWay() Route { return h.through(h.Via.Or(Route{}), h.Backends) }

// etcdWay is how the host's API server reaches etcd.
func (h *Host) etcdWay() Route {
	if h.EtcdStale && h.EtcdVia.Or(Route{}).Kind == LocalBalancer {
		return Route{}
	}
	return h.through(h.EtcdVia.Or(Route{}), h.EtcdBackends)
}

// EtcdServers are the hosts whose etcd the host's API server may use.
func (h Host) EtcdServers() HostSet {
	if w := h.EtcdVia.Or(Route{}); w.Kind != LocalBalancer {
		return w.Backends
	}
	return h.EtcdBackends.Or(HostSet{}) // also while the balancer is down: once it is up it leads there
}

// carried says that the balancer of a way works, were the host dead lost.
func (c Cluster) carried(w Route, dead HostID) bool {
	return w.Carriers.IsEmpty() || slices.ContainsFunc(w.Carriers.List(), func(id HostID) bool {
		h := c.Hosts[id]
		return id != dead && h.Up()
	})
}

// reaches says that a way leads from a host to one of those API servers.
func (c Cluster) reaches(id HostID, w Route, serving []HostID, dead HostID) bool {
	switch w.Kind {
	case OwnServer:
		return slices.Contains(serving, id)
	case SharedAddress:
		return slices.ContainsFunc(c.critical, func(id HostID) bool {
			h := c.Hosts[id]
			return id != dead && h.Up() && h.Carries() && h.Backends.Or(HostSet{}).Any(serving)
		})
	}
	return w.Backends.Any(serving) && c.carried(w, dead)
}

// Reaches reports whether a route from this host would reach a responding API server, through load
// balancers on other hosts.
func (c Cluster) Reaches(id HostID, w Route) bool { return c.reaches(id, w, c.Serving(), "") }

// client says that the host depends on the API servers of others. A control
// plane of whose way nothing is known is taken to use its own.
func (h *Host) client() bool {
	if !h.Roles.Node() || !h.Up() || !h.Runs(Kubelet) {
		return false
	}
	w, known := h.Via.Get()
	if !known || w.Kind == NoRoute {
		return !h.Roles.Has(ControlPlane)
	}
	return w.Kind != OwnServer
}
