package run

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// InBatches also upgrades kubelets that need no drain a few at a time, so that one that fails to start stops the rest.
func InBatches(rule plan.Rule) plan.Rule {
	return func(have, want model.Cluster) []plan.Step {
		steps := rule(have, want)
		var busy []model.HostID
		var due []int
		for i, s := range steps {
			r, is := s.(Step)
			if !is || !IsNodeAgent(r.Set[0]) {
				continue
			}
			h := have.Hosts[r.ID]
			down := slices.ContainsFunc(r.Set, func(v model.Component) bool { return h.Components[v].Version != "" && !h.Runs(v) })
			switch {
			case !down && !precond.Changes(&h, r.Want, r.Set[0]) || r.Need(have) != nil:
			case down:
				busy = append(busy, r.ID)
			case !h.Node.Drained.Is(true):
				due = append(due, i)
			}
		}
		for _, i := range due {
			if r := steps[i].(Step); len(busy) < max(want.Batch, 1) {
				busy = append(busy, r.ID)
			} else {
				steps[i] = plan.Hold(r, fmt.Errorf("the kubelet on %s must get the new version first", busy[0]))
			}
		}
		return steps
	}
}
