package step

import (
	"context"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
)

// Spares stages the binaries that will replace adopted ones. Nothing uses them yet.
type Spares struct{ on }

func (s Spares) About() plan.About {
	return plan.About{Kind: "spares", Host: s.ID, Title: "install the binaries for " + s.Want.Spares, Limit: plan.DownloadLimit}
}

func (s Spares) Need(c model.Cluster) error { return Binaries{on: s.on}.Need(c) }

func (s Spares) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Spares = s.Want.Spares })
}

func (s Spares) Interim(*model.Cluster) {}

func (s Spares) Do(ctx context.Context, e remote.Env) error {
	return remote.PlaceAndLink(ctx, e, e.Goal.Host(s.ID).Spares, e.Goal.VersionLink)
}
