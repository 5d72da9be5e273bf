package step

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
)

// lostAddressesFirst proposes nothing but BeginMove while a control plane node or etcd host is configured for an address that it has lost.
// Its servers may look healthy on the host itself, and other steps would wait for them in vain.
func lostAddressesFirst(rule plan.Rule) plan.Rule {
	return func(have, want model.Cluster) []plan.Step {
		steps := lists.Where(moveHosts(have, want), func(s plan.Step) bool {
			begin, is := s.(BeginMove)
			return is && begin.move.Gone
		})
		if slices.ContainsFunc(steps, func(s plan.Step) bool { return s.(BeginMove).stops }) {
			return steps
		}
		return rule(have, want)
	}
}

// moveHosts proposes the steps for hosts whose addresses have changed.
func moveHosts(have, want model.Cluster) (out []plan.Step) {
	for _, id := range want.Order() {
		h, at := have.Hosts[id], hostOf(want, id)
		switch {
		case !h.Move.Active():
		case !h.Move.Begun:
			stops := at.Want.Roles.Has(model.ControlPlane) || at.Want.Roles.Has(model.EtcdHost)
			out = append(out, BeginMove{at, h.Move, stops, stillMoving(have, want)})
		case h.Move.OldPeerURL && h.Etcd.Member.Is(model.Learner): // updating one would promote it in etcd before 3.5.31 and 3.6.12
			out = append(out, RemoveMember{at, "its address has changed; it rejoins as a learner"})
		case h.Move.OldPeerURL:
			out = append(out, UpdatePeer{at})
		default:
			out = append(out, FinishMove{at, h.Move.From, cmp.Or(settled(&h, at.Want), clientsMoved(have, want, id))})
		}
	}
	return append(out, redirects(have, want)...)
}

// settled requires that a host runs everything with its new address.
func settled(have, want *model.Host) error {
	if have.Move.OldPeerURL || !model.Same(have.Certs, want.Certs) {
		return errors.New("its etcd member or its certificates do not have the new address yet")
	}
	for v := range model.NumComponents {
		if want.Components[v].Disk.Or("") != "" && !fits(have, want, v) {
			return fmt.Errorf("%s is not running with the new address yet", v)
		}
	}
	return nil
}

// stillMoving returns a host whose control plane is not back from its move. Without quorum, no host waits for another.
func stillMoving(have, want model.Cluster) model.HostID {
	if !have.Quorum("") {
		return ""
	}
	id, _ := lists.Find(want.Critical(), func(id model.HostID) bool {
		h := have.Hosts[id]
		return h.Move.Begun && settled(&h, want.At(id)) != nil
	})
	return id
}

// clientsMoved requires that the cluster's objects and the adopted kubelets have left a host's previous address. Without the record of the
// move, the goal would no longer change them.
func clientsMoved(have, want model.Cluster, id model.HostID) error {
	for name, is := range want.Addons {
		if name == goal.ClusterAddon && !model.Same(have.Addons[name], is) || misleads(name, have.Published, want.Published) {
			return errors.New("the cluster's ConfigMaps do not have the new address yet")
		}
	}
	if !want.At(id).Roles.Has(model.ControlPlane) {
		return nil
	}
	for _, node := range want.Order() {
		if w := want.At(node); w.KubeletServer.Known() && w.Via.Or(model.Route{}).Kind == model.FixedServer &&
			!model.Same(have.Hosts[node].KubeletServer, w.KubeletServer) {
			return precond.NotYet(have, node, fmt.Sprintf("the kubelet on %s does not use the new address yet", node))
		}
	}
	return nil
}

// movesCertified requires that the API servers which still serve at a previous address have certificates for their new one. Load balancers
// would otherwise find no healthy backend once they are reloaded.
func movesCertified(c model.Cluster) error {
	for _, id := range c.Critical() {
		if h := c.Hosts[id]; h.Move.Pending() && !h.Move.Gone && h.Roles.Has(model.ControlPlane) && !h.Certs.Or(model.Installed{}).Valid {
			return fmt.Errorf("the certificates of %s do not have its new address yet", id)
		}
	}
	return nil
}

// moved is the precondition of a component while addresses change. A host keeps its configuration until its move begins, except for its
// routes to other nodes' pods, which change on all hosts together.
func (s Run) moved(c model.Cluster, h *model.Host, v model.Component) error {
	switch {
	case v == model.PodNetwork:
		return nil
	case h.Move.Pending():
		return errors.New("its move to the new address has not begun yet")
	case h.Move.Active() && s.Want.Components[v].Pod &&
		!model.Same(h.Components[model.Kubelet].Running, s.Want.Components[model.Kubelet].Running):
		return errors.New("its kubelet is not running with the new address yet")
	case v == model.Etcd:
		return reachesPeers(c, s.ID, h)
	case v == model.APIServer && h.Move.Active() && h.Roles.Has(model.EtcdHost) && !h.Runs(model.Etcd):
		return errors.New("its etcd member, which may be the only one that it can reach, is not running yet")
	case slices.Contains(model.Balancers, v) || table[v].group == nodeAgents:
		return movesCertified(c)
	}
	return nil
}
