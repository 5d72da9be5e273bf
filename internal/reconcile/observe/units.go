package observe

import (
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// HostAt returns the host that an address or URL in an adopted configuration refers to.
func (o *Observation) HostAt(address string) model.HostID { return o.at(o.Goal, address) }

// leaves reports whether an address or URL belongs to a host that leaves the cluster.
func (o *Observation) leaves(address string) bool {
	id := o.HostAt(address)
	_, seen := o.Facts[id]
	return o.Goal.Departs(id, seen && !o.unlisted(o.Goal, id))
}

// adoptedUnits is a cluster of hand-written units.
type adoptedUnits struct{ adoptedCluster }

func (adoptedUnits) hosts() (added, adopted hostOrigin) { return clonedHost{}, handmadeHost{} }

// clonedHost is a host that joins such a cluster. It gets the components of other hosts, including their runtime.
type clonedHost struct{ addedHost }

func (clonedHost) obstacle(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) string {
	if f.Marker != "" {
		return firstObstacle(g, o, id, f, "")
	}
	return firstObstacle(g, o, id, f, occupied(g, o, id, f, g.Layout))
}

func (o clonedHost) complete(h *model.Host, f inspect.Facts) {
	o.addedHost.complete(h, f)
	acceptCertificate(h)
}

// handmadeHost is an adopted host with hand-written units.
type handmadeHost struct{ adoptedHost }

// system expects a block in the hosts file only for new nodes.
func (o handmadeHost) system(want *goal.Host, f inspect.Facts) model.Known[model.Installed] {
	if want.System.HostsBlock == "" && f.HostsBlock != "" {
		return model.Valid(model.Unwanted)
	}
	return o.adoptedHost.system(want, f)
}

// obstacle does not allow a worker to be promoted.
func (handmadeHost) obstacle(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) string {
	return firstObstacle(g, o, id, f, noControlPlane(g, o, id, f))
}

func (handmadeHost) leftOut(*goal.Goal, *Observation, model.HostID, inspect.Facts) string { return "" }

func (o handmadeHost) complete(h *model.Host, f inspect.Facts) {
	o.adoptedHost.complete(h, f)
	acceptCertificate(h)
}

// acceptCertificate keeps a serving API server from counting as wrong because its certificate lacks the endpoint.
func acceptCertificate(h *model.Host) {
	if h.ServesName.Is(false) && h.Ready.Is(true) {
		h.ServesName = model.Unknown[bool]("its certificate does not include the endpoint and was not issued by quorate")
	}
}

// unlike marks the adopted configurations that list a host that is leaving, or lack one that is joining. Otherwise they count as desired.
func (o *Observation) unlike(c *model.Cluster, g *goal.Goal) {
	for id, want := range g.Want.Hosts {
		h := c.Hosts[id]
		if !h.Up() {
			continue
		}
		differs := func(v model.Component, why string) {
			if h.Runs(v) && why != "" {
				other := model.Is(why).Because(why)
				if h.Components[v].Disk = other; v != model.Etcd { // only a member without data reads --initial-cluster
					h.Components[v].Running = other
				}
			}
		}
		differs(model.APIServer, etcdOriginOf(g.Layout.Origins).outdatedServers(g, h.EtcdVia, want.EtcdVia))
		if w, known := want.Backends.Get(); known && h.Backends.Known() && want.Components[model.Nginx].Disk.Is(service.AsFound) {
			differs(model.Nginx, differently(g, h.Backends.Or(w), w))
		}
		if initial := o.HostsAt(g, o.Facts[id].InitialPeers()); !initial.IsEmpty() {
			differs(model.Etcd, differently(g, initial, g.Initial(id, initial, *c)))
		}
		c.Put(id, h)
	}
}

// differently describes how a list of hosts differs from the desired one, or returns "".
func differently(g *goal.Goal, is, want model.HostSet) string {
	switch more, less := is.Without(want), want.Without(is); {
	case slices.ContainsFunc(more.List(), func(id model.HostID) bool { return g.MovedFrom(string(id)) != "" }):
		return model.ListsPrevious
	case !more.IsEmpty() && !less.IsEmpty():
		return "it lists hosts that are leaving and is missing hosts that are joining"
	case !more.IsEmpty():
		return "it lists hosts that are leaving"
	case !less.IsEmpty():
		return "it is missing hosts that are joining"
	}
	return ""
}
