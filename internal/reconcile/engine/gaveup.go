package engine

import (
	"context"
	"errors"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/lists"
)

// gaveUp holds the hosts on which a step failed too often, with the errors. The run starts nothing more on them, and continues with the
// others.
type gaveUp map[model.HostID]error

// take gives up on a host instead of ending the run, if no other host depends on it: a worker must not hold up the control plane. It
// reports whether it did.
func (g gaveUp) take(have model.Cluster, about plan.About, fatal error) bool {
	if fatal == nil || have.IsCritical(about.Host) || errors.Is(fatal, context.Canceled) || errors.Is(fatal, remote.ErrBlocked) {
		return false
	}
	if _, known := have.Hosts[about.Host]; !known {
		return false
	}
	if g[about.Host] == nil {
		g[about.Host] = fatal
	}
	return true
}

// leaveOut marks these hosts in an observation, so that no steps are proposed for them.
func (g gaveUp) leaveOut(have *model.Cluster) {
	for id := range g {
		have.Edit(id, func(h *model.Host) { h.LeftOut = "a step failed too many times on this host" })
	}
}

// err joins the errors of all these hosts. It is nil if there are none.
func (g gaveUp) err() error {
	all := lists.Map(slices.Sorted(maps.Keys(g)), func(id model.HostID) error { return g[id] })
	return errors.Join(all...)
}
