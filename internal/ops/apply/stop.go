package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/check/upgrade"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/addons"
	"quorate.dev/quorate/internal/util/lists"
)

// StoppedError means that a plan was carried out, and that it ended before the file's version because of the upgrade checks.
type StoppedError struct {
	At      string
	Before  release.Since
	blocked engine.BlockedError
}

func (e StoppedError) Unwrap() error { return e.blocked }

func (e StoppedError) Error() string {
	reasons := lists.Map(e.blocked.Plan.Blocked, func(r plan.Refused) string { return r.Err.Error() })
	if len(reasons) == 0 {
		return fmt.Sprintf("the upgrade stopped at Kubernetes %s, where the plan ended; nothing blocks %s any more", e.At, e.Before)
	}
	if release.Recent.In(e.At) { // see release.MayStop
		reasons = append(reasons, "to make other changes or restore a snapshot until then, put the running versions in the cluster file")
	}
	return fmt.Sprintf("blocked: the upgrade stopped at Kubernetes %s, and will not continue to %s until you resolve this:\n  %s", e.At,
		e.Before, strings.Join(reasons, "\n  "))
}

func (o Operation) overrides() upgrade.Overrides {
	return upgrade.Overrides{Ignored: o.IgnoreUpgradeChecks, ForceDrain: o.Engine.ForceDrain}
}

// explainStop adds the findings to the plan of an upgrade that may stop on the way. If it stops where the cluster already is, and there is
// nothing else to do, the plan is blocked.
func (c *Change) explainStop(r upgrade.Report) {
	p, allowed, last := &c.plan, c.op.overrides(), c.Targets[len(c.Targets)-1]
	upgrades := release.Minor(last.Kubernetes) > release.Minor(engine.Running(c.Seen).Kubernetes)
	if upgrade.Due(c.Seen, *p) && upgrades {
		r.UpTo(last.Kubernetes).Hold(p, allowed)
	}
	if c.before != 0 {
		blockers := r.UpTo(c.before.String()).Blockers(p.Have, allowed)
		if onlyStoresFile(*p) {
			p.Stages, p.Blocked = nil, blockers
			return
		}
		for _, b := range blockers {
			p.Notes = append(p.Notes, fmt.Sprintf("the upgrade stops before %s: %v", c.before, b.Err))
		}
	}
	if first := c.Targets[0]; !first.Last {
		p.Blocked = append(p.Blocked, upgrade.TooNew(first.File, c.op.Place).Blockers(p.Have, allowed)...)
	}
}

func onlyStoresFile(p plan.Plan) bool {
	return len(p.Blocked)+len(p.Deferred) == 0 && !slices.ContainsFunc(p.Stages, func(st plan.Stage) bool {
		return slices.ContainsFunc(st.Steps, func(s plan.Step) bool {
			a, is := s.(addons.Addon)
			return !is || a.Name != goal.ClusterAddon
		})
	})
}

// stopped returns the result of a plan that has ended before the file's version. It repeats the checks, because the plan may have resolved
// what they found, for example by removing a node.
func (c *Change) stopped(ctx context.Context, ob *observe.Observation) error {
	blockers := c.op.CheckUpgrade(ctx, ob, c.to).UpTo(c.before.String()).Blockers(ob.Have, c.op.overrides())
	return StoppedError{engine.Running(ob).Kubernetes, c.before, engine.BlockedError{Plan: plan.Plan{Have: ob.Have, Blocked: blockers}}}
}
