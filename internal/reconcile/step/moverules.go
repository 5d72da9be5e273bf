package step

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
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
			stops := isServer(at.Want)
			begin := BeginMove{on: at, move: h.Move, stops: stops}
			if stops {
				begin.early = notItsTurn(have, want)
			}
			out = append(out, begin)
		case h.Move.OldPeerURL && h.Etcd.Member.Is(model.Learner): // updating one would promote it in etcd before 3.5.31 and 3.6.12
			out = append(out, RemoveMember{at, "its address has changed; it rejoins as a learner"})
		case h.Move.OldPeerURL:
			out = append(out, UpdatePeer{at})
		default:
			out = append(out, FinishMove{at, h.Move, cmp.Or(settled(&h, at.Want), clientsMoved(have, want, id))})
		}
	}
	return append(out, redirects(have, want)...)
}

func isServer(h *model.Host) bool {
	return h.Roles.Has(model.ControlPlane) || h.Roles.Has(model.EtcdHost)
}

// settled requires that a host runs everything with its new address.
func settled(have, want *model.Host) error {
	if have.Move.OldPeerURL || !model.Same(have.Certs, want.Certs) {
		return errors.New("its etcd member or its certificates do not have the new address yet")
	}
	for v := range model.NumComponents {
		if want.Components[v].Disk.Or("") != "" && !fits(have, want, v) && (v != model.KubeProxy || !restartsProxy(have, want)) {
			return fmt.Errorf("%s is not running with the new address yet", v)
		}
	}
	return nil
}

// restartsProxy reports whether FinishMove restarts kube-proxy as a unit. Some versions exit when their Node's address changes, so no other
// step waits for it until then.
func restartsProxy(have, want *model.Host) bool {
	wanted := want.Components[model.KubeProxy].Disk
	return wanted.Or("") != "" && model.Same(have.Components[model.KubeProxy].Disk, wanted)
}

// notItsTurn requires that the hosts which have begun to move are back, and that the load balancers use their members again. One that has
// lost most members reports its API server as cut off from etcd, and the others then close their connections to it. Without quorum, no
// host waits for another.
func notItsTurn(have, want model.Cluster) error {
	if !have.Quorum("") {
		return nil
	}
	if id, busy := lists.Find(have.IDs(), func(id model.HostID) bool { return beingChanged(have.Hosts[id]) }); busy {
		return fmt.Errorf("another step is changing the services on %s", id)
	}
	for _, id := range want.Critical() {
		h, w := have.Hosts[id], want.At(id)
		if h.Move.Begun && settled(&h, w) != nil {
			return fmt.Errorf("%s must be running with its new address first", id)
		}
		if h.Up() && h.Runs(model.Balancer) && !w.EtcdBackends.Or(model.HostSet{}).IsEmpty() && !fits(&h, w, model.Balancer) {
			return fmt.Errorf("quorate-lb on %s does not have the current addresses of etcd's members yet", id)
		}
	}
	return nil
}

// beingChanged reports whether a step is writing the files of a host's services. All hosts reload theirs at the start of a move. Requests
// are slow meanwhile, and would not finish in the time that a stopping API server has.
func beingChanged(h model.Host) bool {
	return slices.ContainsFunc(h.Components[:], func(u model.ComponentState) bool { return u.Disk.IsChanging() })
}

// clientsMoved requires that the cluster's objects and the adopted hosts have left a host's previous address. Without the record of the
// move, the goal would no longer change them.
func clientsMoved(have, want model.Cluster, id model.HostID) error {
	for name, is := range want.Addons {
		if name == goal.ClusterAddon && !model.Same(have.Addons[name], is) || misleads(name, have.Published, want.Published) {
			return errors.New("the cluster's ConfigMaps do not have the new address yet")
		}
	}
	return adoptedFollow(have, want, id)
}

// movesCertified requires that the hosts which still serve at a previous address have certificates for their new one. Otherwise, load
// balancers would find no healthy API server once they are reloaded, and a member that has moved would reject the others' connections.
func movesCertified(c model.Cluster) error {
	for _, id := range c.Critical() {
		h := c.Hosts[id]
		if h.Move.Waiting() && isServer(&h) && !h.Certs.Or(model.Installed{}).Valid {
			return fmt.Errorf("the certificates of %s do not have its new address yet", id)
		}
	}
	return nil
}

// moved is the precondition of a component while addresses change. A host keeps its configuration until its move begins, except for its
// routes to other nodes' pods and its quorate-lb, which change on all hosts together: tunnels and VRRP accept only known addresses. An
// adopted proxy follows each server that has moved.
func (s Run) moved(c model.Cluster, h *model.Host, v model.Component) error {
	switch {
	case v == model.PodNetwork, h.Move.Finished:
		return nil
	case h.Move.Waiting() && (v == model.Balancer || h.Components[v].Disk.Is(model.ListsPrevious) && v == model.Nginx):
		return movesCertified(c)
	case h.Move.Active() && v == model.KubeProxy && restartsProxy(h, s.Want):
		return errors.New("it restarts when its host's move is finished")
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
