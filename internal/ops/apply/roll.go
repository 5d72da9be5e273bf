package apply

import (
	"context"
	"errors"
	"slices"

	"quorate.dev/quorate/internal/check/doctor"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/lists"
)

// WarnsOf reports whether the plan goes ahead despite a fault on a host, because a step may repair it.
func (c *Change) WarnsOf(id model.HostID) bool {
	return slices.ContainsFunc(c.faults.Warnings(c.plan, c.op.IgnoreHostChecks), func(r plan.Refused) bool { return r.Step.Host == id })
}

// CheckStep returns the faults that would cause a step to fail if it started now.
func (o Operation) CheckStep(ctx context.Context, ob *observe.Observation, s plan.Step) error {
	p := plan.Plan{Have: ob.Have, Stages: []plan.Stage{plan.Alone(ob.Have, s)}}
	faults := doctor.Examine(ctx, ob, o.Hosts, p)
	for _, text := range faults.Unchecked() {
		o.Engine.Say("warning: %s", text)
	}
	return errors.Join(lists.Map(faults.Refusals(p, o.IgnoreHostChecks), func(r plan.Refused) error { return r.Err })...)
}

// VerifyPods runs the pod network check on some nodes, as they were last observed.
func (o Operation) VerifyPods(ctx context.Context, ids []model.HostID, note func(string)) error {
	return (&Change{op: o}).verify(ctx, ids, note)
}
