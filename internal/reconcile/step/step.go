package step

import (
	"context"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// Action is a step that can be carried out on a real host.
type Action interface {
	plan.Step
	// Do brings the host to the step's Effect, even from its Interim state. It never waits for the cluster; the engine observes until the
	// effect appears.
	Do(context.Context, remote.Env) error
}

// on is a step's host, with its preconditions and the helpers that work on it.
type on struct{ precond.Host }

func onHost(id model.HostID, want *model.Host) on { return on{precond.Host{ID: id, Want: want}} }

// hostOf returns a step's host with its desired state in want.
func hostOf(want model.Cluster, id model.HostID) on {
	return onHost(id, want.At(id))
}
