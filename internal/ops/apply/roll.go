package apply

import (
	"context"
	"errors"

	"quorate.dev/quorate/internal/check/upgrade"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
)

// CheckDrains checks only the drains of a plan that the caller carries out itself.
func (o Operation) CheckDrains(ctx context.Context, ob *observe.Observation, p plan.Plan) *Change {
	upgrade.PlannedDrains(ctx, ob, &p, o.sources(ob), o.Engine.ForceDrain)
	return &Change{Seen: ob, op: o, plan: p}
}

// VerifyPods runs the pod network check on some nodes, as they were last observed.
func (o Operation) VerifyPods(ctx context.Context, ids []model.HostID, note func(string)) error {
	return (&Change{op: o}).verify(ctx, ids, note)
}

// stillRolling blocks a plan while a roll's script or reboot is running, which may outlive the roll and its lock.
func stillRolling(ob *observe.Observation, p plan.Plan) []plan.Refused {
	for _, id := range ob.Roll().InProgress() {
		if ob.Facts[id].Rolling && len(p.Stages) > 0 {
			return []plan.Refused{{Step: plan.About{Kind: "roll", Host: id, Title: "any change"}, Err: plan.OperatorError{
				Err: errors.New("a roll is still changing this host; wait for it; or run `systemctl stop quorate-roll` there")}}}
		}
	}
	return nil
}
