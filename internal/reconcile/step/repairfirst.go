package step

import (
	"errors"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/run"
)

// repairFirst holds back the steps that need writes to the API while those fail, so that the others can repair the cause.
func repairFirst(rule plan.Rule) plan.Rule {
	return func(have, want model.Cluster) []plan.Step {
		if !have.Writes.Fail() {
			return rule(have, want)
		}
		why := errors.New("the API does not accept writes yet")
		if have.Writes.NoSpace && !have.Writes.CanDisarm {
			why = plan.CauseError{Host: model.HostID(have.Name), Check: model.EtcdCheck,
				What: "etcd has raised the NOSPACE alarm and rejects writes",
				Fix:  "`quorate doctor` shows what takes the space, and how to make room"}
		}
		steps := append(run.DisarmRule(have, want), rule(have, want)...)
		// An API server or controller may not stay up until it can write, and its step would end the run.
		etcdFirst := have.Writes.CanDisarm && slices.ContainsFunc(steps, func(s plan.Step) bool {
			_, disarms := s.(run.Disarm)
			return (disarms || runsAny(s, model.Etcd)) && s.Need(have) == nil
		})
		for i, s := range steps {
			if needsWrites(s, have, want) || etcdFirst && runsAny(s, model.APIServer, model.ControllerManager, model.Scheduler) {
				steps[i] = plan.Hold(s, why)
			}
		}
		return steps
	}
}

func runsAny(s plan.Step, components ...model.Component) bool {
	r, is := s.(run.Step)
	return is && slices.ContainsFunc(r.Set, func(v model.Component) bool { return slices.Contains(components, v) })
}

// needsWrites reports whether a step writes to the API, or belongs to a change that repairs nothing and could not be finished without
// writes: an upgrade, or the removal of a host that works.
func needsWrites(s plan.Step, have, want model.Cluster) bool {
	about := s.About()
	h := have.Hosts[about.Host]
	if about.ChangesObjects || have.Writes.Rejected.Has(about.Key()) {
		return true
	}
	r, is := s.(run.Step)
	if !is {
		removes := about.Irreversible || about.Kind == "remove-member" && precond.Votes(h)
		return removes && h.Up() && want.Hosts[about.Host].Roles == 0
	}
	return slices.ContainsFunc(r.Set, func(v model.Component) bool {
		registers := v == model.Kubelet && h.Node.Registered.Is(false) && !precond.HasPods(r.Want)
		raisesQuota := v == model.Etcd && have.Writes.AwaitQuota.Has(r.ID)
		return registers || h.Runs(v) && precond.Changes(&h, r.Want, v) && !raisesQuota
	})
}
