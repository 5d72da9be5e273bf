package observe

import (
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
)

// HostAt returns the host that an address or URL in an adopted configuration refers to.
func (o *Observation) HostAt(address string) model.HostID { return o.at(o.Goal, address) }

// leaves reports whether an address or URL belongs to a host that leaves the cluster.
func (o *Observation) leaves(address string) bool {
	id := o.HostAt(address)
	_, seen := o.Facts[id]
	return o.Goal.Departs(id, seen && !o.unlisted(o.Goal, id)) || o.Have.Hosts[id].BecomesWorker
}

// markOutdatedLists marks the adopted configurations that list a host that is leaving, or lack one that is joining. Otherwise they count as
// desired.
func (o *Observation) markOutdatedLists(c *model.Cluster, g *goal.Goal) {
	for id, want := range g.Want.Hosts {
		h := c.Hosts[id]
		if !h.Up() {
			continue
		}
		compare := func(v model.Component, is, want model.HostSet) {
			if other, outdated := outdatedList(g, is, want); outdated && h.Runs(v) {
				if h.Components[v].Disk = other; v != model.Etcd { // only a member without data reads --initial-cluster
					h.Components[v].Running = other
				}
			}
		}
		if w, known := want.EtcdVia.Get(); known && h.EtcdVia.Known() && g.Layout.Origins.Cloned(model.Etcd) {
			compare(model.APIServer, h.EtcdVia.Or(w).Backends, w.Backends)
		}
		if w, known := want.Backends.Get(); known && h.Backends.Known() && want.Components[model.Nginx].Disk.Is(service.AsFound) {
			compare(model.Nginx, h.Backends.Or(w), w)
		}
		alone := g.Layout.Etcd.Peers.OnLoopback // its peer URL identifies no host
		if initial := o.HostsAt(g, o.Facts[id].InitialPeers()); !initial.IsEmpty() && !alone {
			compare(model.Etcd, initial, g.Initial(id, initial, *c))
		}
		c.Put(id, h)
	}
}

// outdatedList reports whether a component's list of hosts differs from the desired one, and returns the component's state if so.
func outdatedList(g *goal.Goal, is, want model.HostSet) (state model.Known[string], outdated bool) {
	switch more, less := is.Without(want), want.Without(is); {
	case slices.ContainsFunc(more.List(), func(id model.HostID) bool { return g.MovedFrom(string(id)) != "" }):
		return model.PreviousAddressListed(), true
	case !more.IsEmpty() && !less.IsEmpty():
		return model.Is(model.ListsOtherHosts).Because("it lists hosts that are leaving and is missing hosts that are joining"), true
	case !more.IsEmpty():
		return model.Is(model.ListsOtherHosts).Because("it lists hosts that are leaving"), true
	case !less.IsEmpty():
		return model.Is(model.ListsOtherHosts).Because("it is missing hosts that are joining"), true
	}
	return state, false
}
