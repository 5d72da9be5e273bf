package upgrade

import (
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/nodes"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/util/lists"
)

// Components are upgraded one at a time, each in the step that restarts it: API servers first, then their clients. A kubelet is never
// newer than an API server, and a node is drained before its kubelet changes minor version.

// Behind returns a simulated cluster as it would be observed against a goal with different versions.
func Behind(have, want model.Cluster) model.Cluster {
	have = have.Clone()
	if have.Origins.AdoptedKubeadm() {
		have.Addons[addon.AddonKubeadm] = model.Valid(model.Older).Because("lacks the versions")
	}
	for id, w := range want.Hosts {
		have.Edit(id, func(h *model.Host) {
			for v := range model.NumComponents {
				if precond.Changes(h, &w, v) {
					h.Components[v].Disk, h.Components[v].Running = model.Is(service.OtherBinary), model.Is(service.OtherBinary)
				}
			}
		})
	}
	return have
}

// DrainRule proposes draining the next nodes whose kubelets change minor version, once the previous ones are schedulable again: control
// plane nodes one at a time, and workers in batches of the configured size.
func DrainRule(have, want model.Cluster) (steps []plan.Step) {
	var closed, open []model.HostID
	for _, id := range want.Order() {
		if h := have.Hosts[id]; (h.Up() || h.Node.Drained.Is(true)) && h.Node.Registered.Is(true) && h.Node.Configured.Is(false) {
			closed = append(closed, id)
		} else if precond.HostOf(want, id).DrainsFirst(have, &h) {
			open = append(open, id)
		}
	}
	late := func(id model.HostID) int {
		return 2*model.Ordinal(!want.IsCritical(id)) + model.Ordinal(id == have.Leader)
	}
	slices.SortStableFunc(open, func(a, b model.HostID) int { return late(a) - late(b) })
	workers := lists.Where(want.Order(), func(id model.HostID) bool {
		return have.Hosts[id].Roles.Has(model.Worker) && have.Hosts[id].Node.Registered.Is(true)
	})
	batch := min(want.Batch, len(workers)-1) // one is left to take the pods
	turn := append(closed, open...)
	for i, id := range turn {
		if i > 0 && (i >= batch || want.IsCritical(id) || want.IsCritical(turn[0])) {
			break
		}
		if h, at := have.Hosts[id], precond.HostOf(want, id); at.DrainsFirst(have, &h) {
			steps = append(steps, nodes.Drain{Host: at, Upgrades: true})
		}
	}
	return steps
}
