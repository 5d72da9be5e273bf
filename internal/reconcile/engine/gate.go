package engine

import (
	"context"
	"errors"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
)

// Gate makes an upgrade wait after each host, or each batch of workers. It filters the planner's choice instead of the rules' proposals,
// so that a riskier step on another host never takes the place of one that waits.
type Gate struct {
	Mark  func(context.Context, model.HostID) error                       // called before a host is changed
	Check func(context.Context, *observe.Observation, model.HostID) error // called afterwards, while no step is running
	Pause func(after model.HostID) error                                  // if not nil, called once, before the second host
	// Unchecked are the hosts that were marked and have not passed, including those of an earlier run. All others wait for them.
	Unchecked []model.HostID

	passed model.HostID // the last host that has passed
}

// Gated reports whether a step is subject to the Gate: it upgrades a running component, or changes a kubelet's settings.
func Gated(a plan.About, have, want model.Cluster) bool {
	is, desired := have.Hosts[a.Host], want.Hosts[a.Host]
	for _, v := range []model.Component{model.Etcd, model.APIServer, model.ControllerManager, model.Scheduler, model.Kubelet} {
		if a.Kind == "run-"+v.String() || a.Kind == "drain" && v == model.Kubelet {
			return is.Runs(v) && precond.Changes(&is, &desired, v)
		}
	}
	return a.Kind == "configure-kubelet" && is.Runs(model.Kubelet)
}

func gatedHosts(ob *observe.Observation, steps ...plan.Step) (ids []model.HostID) {
	for _, s := range steps {
		if a := s.About(); Gated(a, ob.Have, ob.Goal.Want) {
			ids = lists.Add(ids, a.Host)
		}
	}
	return ids
}

// throughGate returns what may start instead of a stage, and whether passGate is due once nothing is running. A drained node is
// finished before its check, even if the planner prefers a step that must wait.
func (w *work) throughGate(ob *observe.Observation, st plan.Stage) (_ plan.Stage, due bool) {
	if w.Gate == nil {
		return st, false
	}
	next := w.Gate.admit(ob, st)
	waits := len(next.Steps) < len(st.Steps)
	if waits && len(next.Steps)+len(w.active) == 0 {
		drained := lists.Where(w.Gate.Unchecked, func(id model.HostID) bool { return ob.Have.At(id).Node.Configured.Is(false) })
		next, _ = plan.Next(ob.Have, ob.Goal.Want, onlyOn(drained, w.rules), nil)
	}
	return next, waits || len(w.Gate.Unchecked) > 0
}

// onlyOn restricts rules to the steps on some hosts.
func onlyOn(ids []model.HostID, rules []plan.Rule) []plan.Rule {
	return lists.Map(rules, func(rule plan.Rule) plan.Rule {
		return func(have, want model.Cluster) []plan.Step {
			return lists.Where(rule(have, want), func(s plan.Step) bool { return slices.Contains(ids, s.About().Host) })
		}
	})
}

// admit returns the part of a stage that need not wait.
func (g *Gate) admit(ob *observe.Observation, st plan.Stage) plan.Stage {
	next, allowed := gatedHosts(ob, st.Steps...), g.Unchecked
	switch {
	case len(allowed) > 0, len(next) == 0, g.Pause != nil && g.passed != "":
	case g.Pause != nil && st.Risk == plan.Safe:
		allowed = next[:1]
	default:
		allowed = next
	}
	if len(lists.Without(next, allowed)) == 0 {
		return st
	}
	if st.Risk != plan.Safe { // its risk was assessed as a whole
		return plan.Stage{}
	}
	st.Steps = lists.Where(st.Steps, func(s plan.Step) bool { return len(lists.Without(gatedHosts(ob, s), allowed)) == 0 })
	return st
}

// enter marks the hosts of a stage that is about to start.
func (g *Gate) enter(ctx context.Context, ob *observe.Observation, st plan.Stage) error {
	if g == nil {
		return nil
	}
	for _, id := range lists.Without(gatedHosts(ob, st.Steps...), g.Unchecked) {
		if err := g.Mark(ctx, id); err != nil {
			return err
		}
		g.Unchecked = append(g.Unchecked, id)
	}
	return nil
}

// passGate checks the current batch, or pauses if that is already done. Either can take long, so it then observes all hosts again.
func (w *work) passGate(ctx context.Context, ob *observe.Observation) (*observe.Observation, error) {
	g := w.Gate
	if len(g.Unchecked) == 0 {
		if err := g.Pause(g.passed); err != nil {
			return nil, errors.Join(w.gaveUp.err(), err)
		}
		g.Pause = nil
	}
	for _, id := range g.Unchecked {
		if w.gaveUp[id] != nil { // it stays marked, to be checked once it is repaired
			return nil, w.gaveUp.err()
		}
		if err := g.Check(ctx, ob, id); err != nil {
			return nil, errors.Join(w.gaveUp.err(), err)
		}
		g.Unchecked, g.passed = lists.Without(g.Unchecked, []model.HostID{id}), id
	}
	return w.Observe(ctx)
}
