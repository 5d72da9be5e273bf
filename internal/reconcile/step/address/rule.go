package address

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/addons"
	"quorate.dev/quorate/internal/reconcile/step/membership"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/run"
	"quorate.dev/quorate/internal/util/lists"
)

// LostAddressesFirst proposes nothing but BeginMove while a control plane node or etcd host is configured for an address that it has lost.
// Its servers may look healthy on the host itself, and other steps would wait for them in vain.
func LostAddressesFirst(rule plan.Rule) plan.Rule {
	return func(have, want model.Cluster) []plan.Step {
		steps := lists.Where(Rule(have, want), func(s plan.Step) bool {
			begin, is := s.(BeginMove)
			return is && begin.move.Gone
		})
		if slices.ContainsFunc(steps, func(s plan.Step) bool { return s.(BeginMove).stops }) {
			return steps
		}
		return rule(have, want)
	}
}

// Rule proposes the steps for hosts whose addresses have changed.
func Rule(have, want model.Cluster) (out []plan.Step) {
	for _, id := range want.Order() {
		h, at := have.Hosts[id], precond.HostOf(want, id)
		switch {
		case !h.Move.Active():
		case !h.Move.Begun:
			stops := precond.IsServer(at.Want)
			begin := BeginMove{Host: at, move: h.Move, stops: stops}
			if stops {
				begin.early = notItsTurn(have, want)
			}
			out = append(out, begin)
		case h.Move.OldPeerURL && h.Etcd.Member.Is(model.Learner): // updating one would promote it in etcd before 3.5.31 and 3.6.12
			out = append(out, membership.RemoveMember{Host: at, Reason: "its address has changed; it rejoins as a learner"})
		case h.Move.OldPeerURL:
			out = append(out, UpdatePeer{at})
		default:
			out = append(out, FinishMove{at, h.Move, cmp.Or(settled(&h, at.Want), clientsMoved(have, want, id))})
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
		if want.Components[v].Disk.Or("") != "" && !run.Fits(have, want, v) && (v != model.KubeProxy || !run.RestartsProxy(have, want)) {
			return fmt.Errorf("%s is not running with the new address yet", v)
		}
	}
	return nil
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
		if h.Up() && h.Runs(model.Balancer) && !w.EtcdBackends.Or(model.HostSet{}).IsEmpty() && !run.Fits(&h, w, model.Balancer) {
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
		if name == goal.ClusterAddon && !model.Same(have.Addons[name], is) || addons.HasOtherServer(name, have.Published, want.Published) {
			return errors.New("the cluster's ConfigMaps do not have the new address yet")
		}
	}
	return adoptedFollow(have, want, id)
}
