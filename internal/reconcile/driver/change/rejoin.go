package change

import (
	"context"
	_ "embed"
	"slices"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed rejoin.sh
var rejoinScript string

// rejoinFiles prepares a node whose kubelet has lost files, and returns those that an adopted one lacks. Existing files are never replaced.
func rejoinFiles(ctx context.Context, e remote.Env, h *goal.Host) ([]host.File, error) {
	if !e.KubeletLostFiles || !e.Goal.Layout.Origins.Kubeadm() {
		return nil, nil
	}
	if _, err := remote.Sh(ctx, e, "prepare the node to rejoin", e.Goal.Layout.Script(rejoinScript)); err != nil || !h.Origin.Found() {
		return nil, err
	}
	files, err := component.AdoptedKubeletFiles(h.Inputs)
	if err != nil {
		return nil, err
	}
	absent, err := remote.Absent(ctx, e.Host, lists.Map(files, func(f host.File) string { return f.Path }))
	return lists.Where(files, func(f host.File) bool { return slices.Contains(absent, f.Path) }), err
}
