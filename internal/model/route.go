package model

import "slices"

// RouteKind is how a host reaches a service.
type RouteKind uint8

// The kinds of route.
const (
	NoRoute        RouteKind = iota
	OwnServer                // the server on the same host
	EachDirectly             // the client connects to every backend, so none of them may be faulty
	LocalBalancer            // the node-local load balancer
	SharedBalancer           // a load balancer or virtual IP that several hosts use
	FixedServer              // a single server, as in a cluster without an endpoint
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

// through fills in the backends of a route through the node-local load balancer. It returns no route if that is not running.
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

// apiRoute returns the host's route to the API servers. An unknown route counts as none.
func (h *Host) apiRoute() Route { return h.through(h.Via.Or(Route{}), h.Backends) }

// etcdRoute returns the route from the host's API server to etcd.
func (h *Host) etcdRoute() Route {
	if h.EtcdStale && h.EtcdVia.Or(Route{}).Kind == LocalBalancer {
		return Route{}
	}
	return h.through(h.EtcdVia.Or(Route{}), h.EtcdBackends)
}

// EtcdServers returns the hosts whose etcd the host's API server may use.
func (h Host) EtcdServers() HostSet {
	if w := h.EtcdVia.Or(Route{}); w.Kind != LocalBalancer {
		return w.Backends
	}
	return h.EtcdBackends.Or(HostSet{}) // even while the load balancer is down, since it will use them once it is up
}

// carried reports whether a route's load balancer would work if the host dead were lost.
func (c Cluster) carried(w Route, dead HostID) bool {
	return w.Carriers.IsEmpty() || slices.ContainsFunc(w.Carriers.List(), func(id HostID) bool {
		h := c.Hosts[id]
		return id != dead && h.Up()
	})
}

// reaches reports whether a route from the host id would reach one of the serving API servers if the host dead were lost.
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
	if c.ThroughKubeVIP(w) {
		return len(c.Announcing(serving)) > 0
	}
	return w.Backends.Any(serving) && c.carried(w, dead)
}

// Reaches reports whether a route from this host would reach a responding API server, through load
// balancers on other hosts.
func (c Cluster) Reaches(id HostID, w Route) bool { return c.reaches(id, w, c.Serving(), "") }

// client reports whether the host is a running node that depends on other hosts' API servers. A control plane node whose route is unknown
// is assumed to use its own.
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
