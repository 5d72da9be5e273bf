package step

import (
	"context"

	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
)

// Action is a step that can be carried out on a real host.
type Action interface {
	plan.Step
	// Do brings the host to the step's Effect, even from its Interim state. It never waits for the cluster; the engine observes until the
	// effect appears.
	Do(context.Context, remote.Env) error
}
