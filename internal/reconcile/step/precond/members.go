package precond

import (
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
)

// BalancedReady requires that an API server's load balancer routes to at least one healthy etcd voter. The load balancer itself decides
// when to use the other members.
func BalancedReady(c model.Cluster, h model.Host, route model.Route) error {
	members := route.Backends
	if route.Kind == model.LocalBalancer {
		switch {
		case !h.HasLocalLB():
			return errors.New("its etcd load balancer is not running yet")
		case h.EtcdStale:
			return errors.New("its load balancer still routes to the superseded etcd cluster")
		}
		members = h.EtcdBackends.Or(model.HostSet{})
	}
	if !slices.ContainsFunc(members.List(), func(id model.HostID) bool { return Votes(c.Hosts[id]) }) {
		return fmt.Errorf("it has no route to a healthy etcd voter (%s)", members)
	}
	return nil
}

// Votes reports whether the host's etcd member is a healthy voter.
func Votes(h model.Host) bool {
	return h.Up() && h.Etcd.Member.Is(model.Voter) && h.Etcd.Healthy.Is(true)
}

// Harmless reports whether a host has nothing left of an old etcd cluster: neither its data, nor an API server that uses a member with
// such data.
func Harmless(c model.Cluster, id model.HostID) bool {
	clear := func(id model.HostID) bool {
		e := c.Hosts[id].Etcd
		return c.Hosts[id].Up() && (e.Data.Is(false) || e.Member.Is(model.Voter) || e.Member.Is(model.Learner))
	}
	h := c.Hosts[id]
	if h.EtcdStale && h.Runs(model.APIServer) {
		return false
	}
	return clear(id) && (!h.Runs(model.APIServer) || !slices.ContainsFunc(h.EtcdServers().List(),
		func(e model.HostID) bool { return !clear(e) }))
}

// KeptOut returns an error if the host is still fenced off from an etcd member.
func (o Host) KeptOut(c model.Cluster) error {
	for _, id := range c.Critical() {
		if h := c.Hosts[id]; h.Up() && h.Etcd.Fenced.Has(o.ID) {
			return fmt.Errorf("%s still blocks it from reaching its etcd", id)
		}
	}
	return nil
}

// Stays reports whether a host remains in the cluster, and remains a control plane node if it runs an API server.
func Stays(h model.Host) bool {
	return h.Roles.Has(model.ControlPlane) || h.Roles != 0 && !h.Runs(model.APIServer)
}

// Unused requires that no remaining API server still uses the etcd member on this host, which is being removed.
func (o Host) Unused(c model.Cluster) error {
	for _, id := range c.Critical() {
		if h := c.Hosts[id]; id != o.ID && Stays(h) && h.Up() && (h.EtcdServers().Has(o.ID) || !h.EtcdBackends.Known() &&
			h.EtcdVia.Is(model.Route{Kind: model.LocalBalancer})) {
			return fmt.Errorf("the API server on %s still uses its etcd", id)
		}
	}
	return nil
}

// MarkedFirst requires the marker file on an adopted host. It lets an interrupted cleanup resume, and keeps it away from hosts of other
// clusters.
func (o Host) MarkedFirst(c model.Cluster) error {
	if h := c.Hosts[o.ID]; h.Origin.Found() && h.Marked.Is(false) {
		return errors.New("its marker file has not been written yet")
	}
	return nil
}

// Unmarked reports whether a host that joins an existing etcd cluster has not been marked as joining yet.
func (o Host) Unmarked(c model.Cluster) bool {
	e := c.Hosts[o.ID].Etcd
	return o.Want.Roles.Has(model.EtcdHost) && c.Bootstrapped() && !e.Bootstrapped.Is(true) && !e.Data.Is(true) &&
		e.Member.Or(model.NoMember) == model.NoMember
}

// Demoted reports whether a host still has traces of a role that it has lost. It is then removed completely, and added again in its new
// role. That does not apply to one that BecomesWorker.
func Demoted(have, want *model.Host) bool {
	if have.BecomesWorker || have.LeftOut != "" { // the latter may be another host's machine
		return false
	}
	if !want.Roles.Has(model.ControlPlane) && (have.Keys.Is(model.SharedKeys) || have.Runs(model.APIServer) ||
		have.Components[model.APIServer].Disk.Not("")) {
		return true
	}
	// On a host that never had a member, data in etcd's directory is someone else's.
	data := have.Etcd.Data.Is(true) && (!have.Etcd.Bootstrapped.Is(false) || have.Components[model.Etcd].Disk.Not(""))
	return !want.Roles.Has(model.EtcdHost) && (have.Etcd.Member.Not(model.NoMember) || data || have.Runs(model.Etcd))
}
