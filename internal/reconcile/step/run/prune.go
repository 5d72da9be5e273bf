package run

import (
	"context"
	_ "embed"
	"slices"
	"strconv"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

//go:embed prune.sh
var pruneScript string

// pruneOldVersions keeps the many minor versions of an old cluster's upgrade from filling a host's disk. By the time that a kubelet
// changes minor version, the cluster cannot roll back to any before it. Adopted units run copies, so nothing uses those files.
func (s Step) pruneOldVersions(ctx context.Context, e remote.Env) {
	have := e.Have.At(s.ID)
	from := have.Components[model.Kubelet].Version
	if !slices.Contains(s.Set, model.Kubelet) || !precond.ChangesMinor(have, s.Want, model.Kubelet) || release.Recent.In(from) {
		return
	}
	_, err := remote.Sh(ctx, e, "delete old binaries", e.Goal.Layout.Script(pruneScript), from, strconv.Itoa(release.Minor(from)))
	if err != nil {
		e.Say("%s: the binaries of earlier versions remain: %v", s.ID, err)
	}
}
