package nodes

import (
	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/membership"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/run"
)

func ConfigureRule(have *model.Host, at precond.Host, _ model.Cluster) []plan.Step {
	ready := !at.Want.Node.Ready.Known() || have.Node.Ready.Is(true)
	if !at.Want.Roles.Node() || have.Node.Configured.Is(true) && ready {
		return nil
	}
	return []plan.Step{ConfigureNode{at, have.Node.Drained.Is(true)}}
}

// LeaveRule proposes the steps that remove a host which is no longer in the file, or has lost a role.
func LeaveRule(have, want model.Cluster) (out []plan.Step) {
	for _, id := range have.IDs() {
		h := have.Hosts[id]
		w, wanted := want.Hosts[id]
		if h.BecomesWorker {
			out = append(out, demotion(&h, precond.HostOf(want, id), want.KeepKeys)...)
		}
		if wanted && !precond.Demoted(&h, &w) || h.Unlisted {
			continue
		}
		if wanted && feature.ChangeRole.HostRefusal(h.Origin) != "" { // the step reports that
			out = append(out, Clean{precond.HostOf(want, id), want.KeepKeys, h.Origin})
			continue
		}
		at := precond.On(id, &model.Host{})
		if h.Etcd.Member.Is(model.NoMember) && h.Etcd.Data.Is(true) && len(membership.StaleComponents(h)) > 0 {
			out = append(out, membership.SetAside{Host: at}) // its API server serves stale data, so stop that first
		}
		if at.Undrained(h) {
			out = append(out, Drain{Host: at})
		}
		if h.Up() && Serves(&h) {
			out = append(out, Stop{at})
		}
		// Propose these even if the facts are unknown, since etcd and the API may come back.
		if !h.Etcd.Member.Is(model.NoMember) {
			out = append(out, membership.RemoveMember{Host: at, Reason: whyLeaving, Healthy: h.Etcd.Healthy.Is(true)})
		}
		if !h.Node.Registered.Is(false) {
			out = append(out, DeleteNode{at, h.Node.Drained.Is(true) || !h.Node.Registered.Known()})
		}
		if !h.Clean.Is(true) {
			out = append(out, Clean{at, want.KeepKeys, h.Origin})
		}
	}
	return out
}

// Serves reports whether a host runs any component that the step Stop would stop.
func Serves(h *model.Host) bool {
	for v := range model.NumComponents {
		if !run.Stays(v) && h.Runs(v) {
			return true
		}
	}
	return false
}
