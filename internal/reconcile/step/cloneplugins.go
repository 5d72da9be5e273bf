package step

import (
	"context"
	"fmt"
	"path"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/remote/sibling"
)

// withPlugins installs the binaries, and first the standard CNI plugins that the cluster's pod network chains and quorate does not ship.
// Network plugins expect the host to have those.
func (s Binaries) withPlugins(ctx context.Context, e remote.Env, h *goal.Host) error {
	_, installsPlugins := h.Binaries[path.Join(e.Goal.Layout.CNI.Bin, "loopback")]
	if from, err := sibling.ControlPlaneNode(e); installsPlugins && err == nil && vouchedFor(e, model.HostID(from.Name())) {
		if err := sibling.CopyPlugins(ctx, e, from); err != nil {
			return fmt.Errorf("copy CNI plugins from %s: %w", from.Name(), err)
		}
	}
	return s.install(ctx, e, h)
}

// vouchedFor reports whether the file or etcd shows a host to be part of the control plane, so that it may supply binaries.
func vouchedFor(e remote.Env, id model.HostID) bool {
	return e.Goal.Host(id).Node.ControlPlane || e.Have.At(id).Etcd.Member.Is(model.Voter)
}
