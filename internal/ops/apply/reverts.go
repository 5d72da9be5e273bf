package apply

import (
	"bytes"
	"context"
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/config/revision"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/addons"
)

const updateFile = "update the file first: `kubectl -n kube-system get configmap quorate-cluster -o 'jsonpath={.data.cluster\\.yaml}'` " +
	"prints the last applied one; or, to revert those changes, run `quorate apply --accept-revert`"

// holdOlderFile says whose changes a plan reverts, and blocks it if the file seems to be an older copy.
func (o Operation) holdOlderFile(ob *observe.Observation, p *plan.Plan) {
	if p.Empty() || len(ob.API.Stored.File) == 0 {
		return
	}
	found := ob.Reverts(o.Engine.Source)
	if p.OlderFile = found.Evidence != ""; !p.OlderFile || o.AcceptRevert {
		p.Notes = append(p.Notes, found.Reverts...)
		return
	}
	store := addons.Addon{Name: goal.ClusterAddon}.About()
	store.Host = ob.Goal.Want.Critical()[0]
	text := strings.Join(append(found.Reverts, "this file seems to be an older copy: "+found.Evidence), "\n    ")
	p.Blocked = append(p.Blocked, plan.Refused{Step: store, Err: plan.OperatorError{Err: model.Problem{What: text, Fix: updateFile}}})
}

// stillCurrent returns an error if another file was applied between the plan and the lock, as while the prompt was waiting. An API
// that cannot be queried does not hold back a change, which may be its repair.
func (c *Change) stillCurrent(ctx context.Context) error {
	if c.Seen.API.Err != nil || c.recovers() {
		return nil
	}
	if api := c.op.Engine.AnyAPI(ctx, c.Seen); api != nil {
		now, _, err := api.Kept(ctx)
		if err == nil && !bytes.Equal(now, c.Seen.API.Stored.File) && revision.Digest(now) != c.op.Engine.Source.Digest {
			return fmt.Errorf("%w: another cluster file was applied after this plan was made; run `quorate plan` again", ErrRefused)
		}
	}
	return nil
}
