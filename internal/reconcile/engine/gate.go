package engine

import (
	"context"
	"errors"
	"slices"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
)

// Gate makes a run wait after each host, or each batch of hosts. It filters the planner's choice instead of the rules' proposals,
// so that a riskier step on another host never takes the place of one that waits.
type Gate struct {
	Applies func(plan.Step, *observe.Observation) bool
	Mark    func(context.Context, *observe.Observation, []model.HostID) error // called before hosts are changed
	// Check is called afterwards, while no step is running. If it returns remote.ErrNotYet, it is called again with a new observation.
	Check func(context.Context, *observe.Observation, []model.HostID) error
	Pause func(after model.HostID) error // if not nil, called once, before the second host
	// Final, if not nil, selects the steps that wait for the check even on a marked host.
	Final func(plan.Step) bool
	// Waits, if not nil, selects the steps that wait for a check that was put off. Once no other step can start, CatchUp makes that check,
	// and is repeated like Check.
	Waits   func(plan.Step, *observe.Observation) bool
	CatchUp func(ctx context.Context, ob *observe.Observation, waiting []plan.Step) error
	// StopsAtFailure ends the run without a check if it has given up on a marked host.
	StopsAtFailure bool
	// Unchecked are the hosts that were marked and have not passed, including those of an earlier run. All others wait for them.
	Unchecked []model.HostID

	passed model.HostID              // the last host that has passed
	tried  map[string][]model.HostID // by kind of step, the hosts that have taken it, apart from those that others depend on
	idle   bool                      // Unchecked are only marked, and no step has started since

	waiting []plan.Step // what Waits has selected of the latest stage
}

// Upgrades reports whether a step upgrades a running component, or changes a kubelet's settings.
func Upgrades(a plan.About, have, want model.Cluster) bool {
	is, desired := have.Hosts[a.Host], want.Hosts[a.Host]
	for _, v := range []model.Component{model.Etcd, model.APIServer, model.ControllerManager, model.Scheduler, model.Kubelet} {
		if a.Kind == "run-"+v.String() || (a.Drains && v == model.Kubelet) {
			return is.Runs(v) && precond.Changes(&is, &desired, v)
		}
	}
	return a.Kind == "configure-kubelet" && is.Runs(model.Kubelet)
}

// subject returns the hosts of the steps that the gate applies to.
func (g *Gate) subject(ob *observe.Observation, steps []plan.Step) (ids []model.HostID) {
	for _, s := range steps {
		if g.Applies(s, ob) {
			ids = lists.Add(ids, s.About().Host)
		}
	}
	return ids
}

// throughGate returns what may start instead of a stage, and whether passGate is due once nothing is running. A drained node that stays
// in the cluster is finished before its check, even if the planner prefers a step that must wait.
func (w *work) throughGate(ob *observe.Observation, st plan.Stage) (next plan.Stage, due bool) {
	next = st
	var unchecked []model.HostID
	for _, g := range slices.Backward(w.Gates) {
		next = g.admit(ob, next)
		unchecked = append(unchecked, g.Unchecked...)
	}

	waits := len(next.Steps) < len(st.Steps)
	if waits && len(next.Steps)+len(w.active) == 0 {
		drained := lists.Where(unchecked, func(id model.HostID) bool {
			node := ob.Have.Hosts[id].Node
			cordoned := node.Drained.Is(true) || ob.API.Nodes[id].Leaving
			return cordoned && node.Configured.Is(false) && ob.Goal.Want.Hosts[id].Roles.Node()
		})
		next, _ = plan.Next(ob.Have, ob.Goal.Want, onlyOn(drained, w.rules), nil)
	}
	return next, waits || len(unchecked) > 0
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
	waits := func(s plan.Step) bool { return g.Waits != nil && g.Waits(s, ob) }
	g.waiting = lists.Where(st.Steps, waits)
	steps := slices.DeleteFunc(slices.Clone(st.Steps), waits)

	next := g.subject(ob, steps)
	allowed := g.Unchecked
	switch {
	case len(allowed) > 0, len(next) == 0, g.Pause != nil && g.passed != "":
	case st.Risk != plan.Safe:
		allowed = next
	case g.Pause != nil:
		allowed = next[:1]
	default:
		allowed = g.batch(ob, lists.Where(steps, func(s plan.Step) bool { return g.Applies(s, ob) }))
	}

	checkIsDue := len(g.Unchecked) > 0 && !g.idle
	steps = lists.Where(steps, func(s plan.Step) bool {
		if checkIsDue && g.Final != nil && g.Final(s) {
			return false
		}
		return slices.Contains(allowed, s.About().Host) || !g.Applies(s, ob)
	})
	if len(steps) < len(st.Steps) && st.Risk != plan.Safe { // its risk was assessed as a whole
		return plan.Stage{}
	}
	st.Steps = steps
	return st
}

// batch limits the hosts that the planner would change at once. One that others depend on goes alone. Beyond the operator's batch size,
// only as many workers go together as have already taken the same steps, unless they are drained.
func (g *Gate) batch(ob *observe.Observation, steps []plan.Step) []model.HostID {
	steps = removedFirst(ob, steps)
	ids := g.subject(ob, steps)
	if id, found := lists.Find(ids, ob.Have.IsCritical); found {
		return []model.HostID{id}
	}

	size := max(1, ob.Goal.Want.Batch)
	if !slices.ContainsFunc(steps, drains) {
		proven := slices.Min(lists.Map(steps, func(s plan.Step) int { return len(g.tried[s.About().Kind]) }))
		size = max(size, proven)
	}
	return ids[:min(len(ids), size)]
}

func drains(s plan.Step) bool { return s.About().Drains }

// removedFirst puts off other drains until the removed hosts that nothing depends on are out. Those would get the evicted pods, which may
// not work there, and their own drains would then wait for these pods.
func removedFirst(ob *observe.Observation, steps []plan.Step) []plan.Step {
	onRemoved := func(s plan.Step) bool {
		id := s.About().Host
		return ob.Goal.Want.Hosts[id].Roles == 0 && !ob.Have.IsCritical(id)
	}
	if !slices.ContainsFunc(steps, onRemoved) {
		return steps
	}
	return lists.Where(steps, func(s plan.Step) bool { return onRemoved(s) || !drains(s) })
}

// markTime is how long marking may take before the observation is too old to start a delicate stage.
const markTime = 3 * time.Second

// enterGates marks the hosts of a stage, and reports whether it may start without being planned again.
func (w *work) enterGates(ctx context.Context, ob *observe.Observation, st plan.Stage) (bool, error) {
	begun := time.Now()
	for _, g := range w.Gates {
		if err := g.mark(ctx, ob, st); err != nil {
			return false, err
		}
	}
	if delicate(st) && time.Since(begun) > markTime {
		return false, nil
	}

	for _, g := range w.Gates {
		g.start(ob, st)
	}
	return true, nil
}

func (g *Gate) mark(ctx context.Context, ob *observe.Observation, st plan.Stage) error {
	ids := lists.Without(g.subject(ob, st.Steps), g.Unchecked)
	if len(ids) == 0 {
		return nil
	}

	if err := g.Mark(ctx, ob, ids); err != nil {
		return err
	}
	g.idle = len(g.Unchecked) == 0
	g.Unchecked = append(g.Unchecked, ids...)
	return nil
}

func (g *Gate) start(ob *observe.Observation, st plan.Stage) {
	g.idle = false
	if g.tried == nil {
		g.tried = map[string][]model.HostID{}
	}
	for _, s := range st.Steps {
		if a := s.About(); g.Applies(s, ob) && !ob.Have.IsCritical(a.Host) {
			g.tried[a.Kind] = lists.Add(g.tried[a.Kind], a.Host)
		}
	}
}

// passGate checks the current batch at one gate, or else catches up with an earlier check, or pauses. Each can take long, so it then
// observes all hosts.
func (w *work) passGate(ctx context.Context, ob *observe.Observation) (*observe.Observation, error) {
	g, checks := lists.Find(w.Gates, func(g *Gate) bool { return len(g.Unchecked) > 0 })
	if behind, found := lists.Find(w.Gates, func(g *Gate) bool { return len(g.waiting) > 0 }); found && !checks {
		if err := behind.CatchUp(ctx, ob, behind.waiting); err != nil && !errors.Is(err, remote.ErrNotYet) {
			return nil, errors.Join(w.gaveUp.err(), err)
		}
		return w.Observe(ctx)
	}
	if !checks {
		g, _ = lists.Find(w.Gates, func(g *Gate) bool { return g.Pause != nil })
		if err := g.Pause(g.passed); err != nil {
			return nil, errors.Join(w.gaveUp.err(), err)
		}
		g.Pause = nil
		return w.Observe(ctx)
	}

	failed := slices.ContainsFunc(g.Unchecked, func(id model.HostID) bool { return w.gaveUp[id] != nil })
	if failed && g.StopsAtFailure { // it stays marked, to be checked once it is repaired
		return nil, w.gaveUp.err()
	}
	switch err := g.Check(ctx, ob, g.Unchecked); {
	case err == nil:
		g.passed = g.Unchecked[len(g.Unchecked)-1]
		g.Unchecked = nil
	case !errors.Is(err, remote.ErrNotYet):
		return nil, errors.Join(w.gaveUp.err(), err)
	}
	return w.Observe(ctx)
}
