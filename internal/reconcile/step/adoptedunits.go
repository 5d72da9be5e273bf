package step

import (
	"context"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// adoptedUnits is a cluster of hand-written units.
type adoptedUnits struct{ adoptedCluster }

// run upgrades the controllers of one host at a time. They have no stamp that would keep all from restarting at once.
func (adoptedUnits) run(s *Run, have *model.Host) {
	if v := s.Set[0]; table[v].group == controllers && precond.Changes(have, s.Want, v) {
		s.rolls = true
	}
}

// renewal runs on one host at a time, because the controllers and the kubelet restart for new certificates.
func (adoptedUnits) renewal() string { return "restart of the control plane" }

// canChangeController waits for all API servers, because a hand-written controller may use any of them.
func (adoptedUnits) canChangeController(o on, c model.Cluster, h *model.Host, v model.Component) error {
	return o.NoneTooOld(c, h, o.Want.Components[v].Version, false)
}

func (adoptedUnits) installBinaries(ctx context.Context, e Env, s Binaries, h *goal.Host) error {
	return s.alike(ctx, e, h)
}

func (adoptedUnits) carry(ctx context.Context, e Env, o on, _ *goal.Host) ([]host.File, error) {
	return nil, o.resolves(ctx, e)
}

// cleanup is the same for every host, because a cloned host is like its original.
func (adoptedUnits) cleanup(hostOrigin) string { return cleanUnits() }
