package rotate

import (
	"context"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
)

// reviewPodRestart checks the evictions that follow an extension. They are not part of its plan, which may be empty.
func reviewPodRestart(ctx context.Context, op apply.Operation, ob *observe.Observation) (notes []string, _ error) {
	serving := ob.Have.Serving()
	if len(serving) == 0 {
		return nil, nil
	}

	c := op.Review(ctx, apply.Rotating, ob, plan.AtOnce(ob.Have, podRestart(serving[0])))
	return slices.Concat(c.Plan().Stages[0].Reasons, c.Plan().Notes), c.Refusal()
}

// podRestart evicts the pods that mount the Kubernetes CA, through a host's API server.
type podRestart model.HostID

func (r podRestart) About() plan.About {
	return plan.About{Kind: "restart-pods", Host: model.HostID(r), Title: "restart pods", Disturbance: plan.Disturbance{RestartsPods: true}}
}

func (podRestart) Need(model.Cluster) error { return nil }

func (podRestart) Interim(*model.Cluster) {}

func (podRestart) Effect(*model.Cluster) {}
