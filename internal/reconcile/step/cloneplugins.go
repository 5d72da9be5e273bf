package step

import (
	"context"
	"fmt"
	"path"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/util/lists"
)

// withPlugins installs the binaries, and first the standard CNI plugins that the cluster's pod network chains and quorate does not ship.
// Network plugins expect the host to have those.
func (s Binaries) withPlugins(ctx context.Context, e Env, h *goal.Host) error {
	_, installsPlugins := h.Binaries[path.Join(e.Goal.Layout.CNI.Bin, "loopback")]
	if from, err := controlPlaneSibling(e); installsPlugins && err == nil && vouchedFor(e, model.HostID(from.Name())) {
		if err := copyPlugins(ctx, e, from); err != nil {
			return fmt.Errorf("copy CNI plugins from %s: %w", from.Name(), err)
		}
	}
	return s.install(ctx, e, h)
}

// vouchedFor reports whether the file or etcd shows a host to be part of the control plane, so that it may supply binaries.
func vouchedFor(e Env, id model.HostID) bool {
	return e.Goal.Host(id).Node.ControlPlane || e.Have.At(id).Etcd.Member.Is(model.Voter)
}

// copyPlugins copies nothing from a host of another architecture.
func copyPlugins(ctx context.Context, e Env, from host.Host) error {
	machine, err := sh(ctx, e, "read the architecture", "uname -m")
	if err != nil {
		return err
	}
	found, err := listBinaries(ctx, e, from, `[ "$(uname -m)" != "$1" ] || { shift; chained "$@"; }`,
		append([]string{machine}, lists.Without(clone.StandardPlugins, e.Goal.CNIPlugins())...))
	if err != nil || len(found) == 0 {
		return err
	}
	plugins := map[string]programFile{}
	for _, p := range found {
		plugins[path.Join(e.Goal.Layout.CNI.Bin, path.Base(p.path))] = p
	}
	return copyTo(ctx, e, plugins)
}
