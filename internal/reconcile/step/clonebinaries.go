package step

import (
	"context"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/remote/sibling"
)

// alike copies the binaries from another host with the same role, to the same paths.
func (s Binaries) alike(ctx context.Context, e remote.Env, h *goal.Host) error {
	var components []model.Component
	for v, svc := range h.Services {
		if svc != nil {
			components = append(components, model.Component(v))
		}
	}
	paths, err := sibling.CopyBinaries(ctx, e, components...)
	if err != nil {
		return err
	}
	return remote.Write(ctx, e, []host.File{{Path: e.Goal.Layout.Own.Brought, Content: []byte(strings.Join(paths, "\n") + "\n"), Mode: 0o644}})
}
