package run

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

var nginx = traits{
	group:       foundation,
	uncertified: true,
	reloads:     true,
	ready:       func(s Step, c model.Cluster, h model.Host) error { return s.localLBReady(c, h, false) },
	fits: func(have, want *model.Host) bool {
		return model.Same(have.Backends, want.Backends) && (precond.ReachesEtcd(have, want) || model.Same(have.EtcdBackends, want.EtcdBackends))
	},
	runs: func(h, want *model.Host) {
		h.Backends = want.Backends
		if !precond.ReachesEtcd(h, want) {
			h.EtcdBackends = want.EtcdBackends
		}
	},
}

// nginxLacksOthers reports whether a host's nginx lists only the host's own API server, and is about to get another one that responds.
// The host may have no kubelet whose loss of the API would hold back that server's restart, but its other clients use nginx too.
func (s Step) nginxLacksOthers(c model.Cluster, h *model.Host) bool {
	others := s.Want.Backends.Or(model.HostSet{}).Without(model.SetOf(s.ID))
	return h.Runs(model.Nginx) && h.Backends.Is(model.SetOf(s.ID)) && slices.ContainsFunc(c.Serving(), others.Has)
}

// localLBReady adds a backend to a working node-local load balancer only once that backend responds, unless the load balancer has its own
// health checks.
func (s Step) localLBReady(c model.Cluster, h model.Host, checks bool) error {
	serving := c.Serving()
	if !h.HasLocalLB() {
		return s.opens(c, h, serving, checks)
	}
	has, wants := h.Backends.Or(model.HostSet{}), s.Want.Backends.Or(model.HostSet{})
	// Check whether a backend that is being removed is still running. Ignore whether it responds right now, since it may be briefly slow.
	loses := slices.ContainsFunc(has.Without(wants).List(), func(id model.HostID) bool {
		b := c.Hosts[id]
		return b.Up() && b.Runs(model.APIServer)
	})
	switch {
	case len(serving) == 0 && !loses:
		return nil
	case len(serving) > 0 && !wants.Any(serving):
		return fmt.Errorf("none of its backend API servers responds (%s)", wants)
	}
	if checks && !h.Runs(model.Balancer) && s.Want.EtcdVia.Is(model.Route{Kind: model.LocalBalancer}) {
		loses = false // the local API server restarts only once its route to etcd exists
	}
	for _, id := range wants.List() {
		b := c.Hosts[id]
		if loses && b.Up() && b.Runs(model.APIServer) && !b.EtcdVia.Known() {
			return precond.NotYet(c, id, fmt.Sprintf("could not determine which etcd the API server on %s uses", id))
		}
		if !checks && !has.Has(id) && !(b.Up() && b.Ready.Is(true)) {
			return precond.NotYet(c, id, fmt.Sprintf("the API server on %s does not respond yet", id))
		}
		for _, e := range b.EtcdServers().List() {
			if loses && b.EtcdVia.Or(model.Route{}).Kind == model.EachDirectly && !c.Hosts[e].Roles.Has(model.EtcdHost) {
				return fmt.Errorf("the API server on %s still uses etcd on %s, which is leaving; it must restart while the node-local load balancers "+
					"have other backends", id, e)
			}
		}
	}
	return s.membersReady(c, h)
}

// membersReady requires that a load balancer for etcd keeps a healthy voter. Backends that are not voters yet are allowed, since it does
// not use them.
func (s Step) membersReady(c model.Cluster, h model.Host) error {
	if h.EtcdVia.Or(model.Route{}).Kind != model.LocalBalancer || s.Want.EtcdVia.Or(model.Route{}).Kind != model.LocalBalancer ||
		!c.Quorum("") {
		return nil
	}
	members := s.Want.EtcdBackends.Or(model.HostSet{})
	if !slices.ContainsFunc(members.List(), func(id model.HostID) bool { return precond.Votes(c.Hosts[id]) }) {
		return fmt.Errorf("none of its backend etcd members is a healthy voter (%s)", members)
	}
	return nil
}

// opens is the precondition of a host's first node-local load balancer. Clients that used another route switch to it at once, so one
// without health checks waits until all API servers respond.
func (s Step) opens(c model.Cluster, h model.Host, serving []model.HostID, checks bool) error {
	if !h.Runs(model.Kubelet) || !precond.LeavesServer(c, s.ID) {
		return nil
	}
	if len(serving) == 0 {
		return precond.NoAPI(c, "")
	}
	wants := s.Want.Backends.Or(model.HostSet{})
	for _, id := range wants.List() {
		if b := c.Hosts[id]; !checks && !(b.Up() && b.Ready.Is(true)) {
			return precond.NotYet(c, id, fmt.Sprintf("the API server on %s does not respond yet", id))
		}
	}
	return precond.NamesServed(c, wants, serving)
}
