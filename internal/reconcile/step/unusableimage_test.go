package step_test

import (
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
)

// An image that cannot work blocks a new control plane node, defers a new worker, and does not matter to nodes that have their own copy.
func TestUnusableImage(t *testing.T) {
	for _, c := range []struct {
		cps, workers      string
		blocked, deferred bool
	}{{"cp1", "w1", false, false}, {"cp1 cp2 cp3", "w1", true, false}, {"cp1", "w1 w2", false, true}} {
		want := steptest.Want(c.cps, c.workers)
		have := steptest.Fresh(want, steptest.Made("cp1", "w1"))
		for _, id := range want.IDs() {
			want.Edit(id, func(h *model.Host) { h.UnusableImage.Name = h.Images.Or(model.Set[string]{}).List()[0] })
		}
		if p := plan.Make(have, want, step.Rules()); len(p.Blocked) > 0 != c.blocked || len(p.Deferred) > 0 != c.deferred {
			t.Errorf("%+v: blocked %v, deferred %v", c, p.Blocked, p.Deferred)
		}
	}
}
