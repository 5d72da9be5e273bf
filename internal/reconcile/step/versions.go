package step

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/util/lists"
)

// Components are upgraded one at a time, each in the step that restarts it: API servers first, then their clients. A kubelet is never
// newer than an API server, and a node is drained before its kubelet changes minor version.

// Behind returns a simulated cluster as it would be observed against a goal with different versions.
func Behind(have, want model.Cluster) model.Cluster {
	have = have.Clone()
	if have.Origins.AdoptedKubeadm() {
		have.Addons[addon.AddonKubeadm] = model.Valid("lacks the versions")
	}
	for id, w := range want.Hosts {
		have.Edit(id, func(h *model.Host) {
			for v := range model.NumComponents {
				if precond.Changes(h, &w, v) {
					h.Components[v].Disk, h.Components[v].Running = model.Is(service.OtherBinary), model.Is(service.OtherBinary)
				}
			}
		})
	}
	return have
}

// inTurn enforces the order in which components change version.
func inTurn(o on, c model.Cluster, h *model.Host, v model.Component) error {
	if h.Spares != o.Want.Spares && h.Components[v].Version != o.Want.Components[v].Version {
		return errors.New("its new binaries are not installed yet")
	}
	switch v {
	case model.Etcd:
		if precond.Changes(h, o.Want, v) && h.Runs(v) &&
			(precond.Votes(*h) || !precond.RollsBack(h, o.Want, v)) { // a stopped member may always start
			return precond.AllMembersServe(c)
		}
	case model.APIServer:
		if h.Ready.Is(true) && (precond.RollsBack(h, o.Want, model.ControllerManager) || precond.RollsBack(h, o.Want, model.Scheduler)) {
			return errors.New("the controller-manager and scheduler that use it must roll back first")
		}
		if precond.Changes(h, o.Want, v) {
			return o.NoneTooOld(c, h, o.Want.Components[v].Version, true)
		}
	case model.ControllerManager, model.Scheduler:
		if precond.Changes(h, o.Want, v) && precond.Changes(h, o.Want, model.APIServer) && !precond.RollsBack(h, o.Want, v) {
			return errors.New("the API server that it uses must get the new version first")
		}
		if precond.Changes(h, o.Want, v) && c.Origins.Cloned(v) { // a hand-written one may use any API server
			return o.NoneTooOld(c, h, o.Want.Components[v].Version, false)
		}
	case model.Kubelet, model.KubeProxy:
		if err := o.NoneTooOld(c, h, o.Want.Components[v].Version, false); err != nil {
			return err
		}
		if precond.Changes(h, o.Want, v) && precond.RepointsKubelet(c, h, o.Want) {
			return errors.New("it must be pointed to the endpoint first")
		}
		if o.DrainsFirst(c, h) {
			return errors.New("its node must be drained first, when its turn comes")
		}
		return podsSettled(o, h)
	}
	return nil
}

// makeRoom proposes draining the next nodes whose kubelets change minor version, once the previous ones are schedulable again: control
// plane nodes one at a time, and workers in batches of the configured size.
func makeRoom(have, want model.Cluster) (steps []plan.Step) {
	var closed, open []model.HostID
	for _, id := range want.Order() {
		if h := have.Hosts[id]; h.Up() && h.Node.Registered.Is(true) && h.Node.Configured.Is(false) {
			closed = append(closed, id)
		} else if hostOf(want, id).DrainsFirst(have, &h) {
			open = append(open, id)
		}
	}
	late := func(id model.HostID) int {
		return 2*model.Ordinal(!want.IsCritical(id)) + model.Ordinal(id == have.Leader)
	}
	slices.SortStableFunc(open, func(a, b model.HostID) int { return late(a) - late(b) })
	workers := lists.Where(want.Order(), func(id model.HostID) bool {
		return have.Hosts[id].Roles.Has(model.Worker) && have.Hosts[id].Node.Registered.Is(true)
	})
	batch := min(want.Batch, len(workers)-1) // one is left to take the pods
	turn := append(closed, open...)
	for i, id := range turn {
		if i > 0 && (i >= batch || want.IsCritical(id) || want.IsCritical(turn[0])) {
			break
		}
		if h, at := have.Hosts[id], hostOf(want, id); at.DrainsFirst(have, &h) {
			steps = append(steps, Drain{at, true})
		}
	}
	return steps
}

// saveBefore saves an etcd snapshot before an upgrade, as the last resort once rollback is no longer possible.
func saveBefore(ctx context.Context, e remote.Env) error {
	voters := remote.StayingVoters(e, "")
	if len(voters) == 0 {
		return errors.New("a snapshot is required first, and no etcd member could be queried for one")
	}
	snap, err := etcd.SaveSnapshot(ctx, e.On(voters[0]), e.Goal.Layout)
	if err == nil {
		e.Say("%s: snapshot %s (%s)", voters[0], snap.Path, snap)
	}
	return err
}

// etcdSettled waits until a member uses the storage format of its own minor version, which it adopts a few seconds after the last member
// is upgraded. The next minor version could not read the older format.
func (s Run) etcdSettled(ctx context.Context, e remote.Env) error {
	have := e.Have.Hosts[s.ID]
	if s.Set[0] != model.Etcd || !precond.Votes(have) || !precond.ChangesMinor(&have, s.Want, model.Etcd) ||
		precond.RollsBack(&have, s.Want, model.Etcd) {
		return nil
	}
	c, err := e.EtcdOn(ctx, s.ID)
	if err != nil {
		return err
	}
	is, err := c.Status(ctx)
	if err == nil && release.Minor(is.Version) >= 6 && !precond.SameMinor(is.Storage, is.Version) {
		return fmt.Errorf("%w: its etcd %s still uses the previous minor version's storage format", remote.ErrNotYet, is.Version)
	}
	return err
}

// inBatches also upgrades kubelets that need no drain a few at a time, so that one that fails to start stops the rest.
func inBatches(rule plan.Rule) plan.Rule {
	return func(have, want model.Cluster) []plan.Step {
		steps := rule(have, want)
		var busy []model.HostID
		var due []int
		for i, s := range steps {
			r, is := s.(Run)
			if !is || table[r.Set[0]].group != nodeAgents {
				continue
			}
			h := have.Hosts[r.ID]
			down := slices.ContainsFunc(r.Set, func(v model.Component) bool { return h.Components[v].Version != "" && !h.Runs(v) })
			switch {
			case !down && !precond.Changes(&h, r.Want, r.Set[0]) || r.Need(have) != nil:
			case down:
				busy = append(busy, r.ID)
			case !h.Node.Drained.Is(true):
				due = append(due, i)
			}
		}
		for _, i := range due {
			if r := steps[i].(Run); len(busy) < max(want.Batch, 1) {
				busy = append(busy, r.ID)
			} else {
				steps[i] = plan.Hold(r, fmt.Errorf("the kubelet on %s must get the new version first", busy[0]))
			}
		}
		return steps
	}
}

// leaderLast restarts etcd's leader after the other members, so that leadership moves only once. Each transfer can fail requests in flight.
func leaderLast(rule plan.Rule) plan.Rule {
	return func(have, want model.Cluster) []plan.Step {
		steps := rule(have, want)
		for i, s := range steps {
			r, runs := s.(Run)
			if held, is := s.(plan.Held); is {
				r, runs = held.Step.(Run)
			}
			_, moves := s.(BeginMove)
			if (moves || runs && r.rolls && slices.Contains(r.Set, model.Etcd)) && s.About().Host == have.Leader {
				return append(slices.Delete(steps, i, i+1), s)
			}
		}
		return steps
	}
}
