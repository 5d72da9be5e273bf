package engine

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/reconcile/step/upgrade"
	"quorate.dev/quorate/internal/util/lists"
)

// gatedUpgrade is a cluster whose kubelets are one minor version behind, and the marks on its hosts.
type gatedUpgrade struct {
	*world
	marked, passed []model.HostID
}

var errGate = errors.New("stop here")

func newGatedUpgrade(behind ...model.HostID) *gatedUpgrade {
	const cps, workers = "cp1 cp2 cp3", "w1 w2 w3"
	w := simulated(1, cps, cps)
	w.want, w.truth = steptest.Want(cps, workers), steptest.Made(cps, workers)
	w.want.Batch = 2
	for _, id := range behind {
		w.truth.Edit(id, func(h *model.Host) { h.Components[model.Kubelet].Version = "v1.33.4" })
		w.want.Edit(id, func(h *model.Host) { h.Components[model.Kubelet].Version = "v1.34.3" })
	}
	w.truth = upgrade.Behind(w.truth, w.want)
	return &gatedUpgrade{world: w}
}

func (u *gatedUpgrade) left() []model.HostID {
	return lists.Where(u.want.IDs(), func(id model.HostID) bool {
		is, want := u.truth.Hosts[id], u.want.Hosts[id]
		return precond.Changes(&is, &want, model.Kubelet)
	})
}

// run applies with a new engine, whose check fails for one host.
func (u *gatedUpgrade) run(t *testing.T, failing model.HostID, pause func(model.HostID) error) error {
	g := &Gate{Unchecked: slices.Clone(u.marked), Pause: pause}
	g.Mark = func(_ context.Context, id model.HostID) error {
		u.marked = lists.Add(u.marked, id)
		return nil
	}
	g.Check = func(_ context.Context, ob *observe.Observation, id model.HostID) error {
		if slices.Contains(u.left(), id) || !ob.Have.At(id).Node.Configured.Is(true) {
			t.Errorf("%s is checked before it is back in service", id)
		}
		if id == failing {
			return errGate
		}
		u.marked, u.passed = lists.Without(u.marked, []model.HostID{id}), append(u.passed, id)
		return nil
	}
	e := &Engine{eyes: u.world, rules: u.rules(), Gate: g}
	p, _, err := e.Plan(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return e.Apply(t.Context(), p)
}

func TestFailedCheckHoldsBackTheNextBatchInEveryRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := newGatedUpgrade("cp2", "w1", "w2", "w3")
		for _, c := range []struct {
			failing model.HostID
			left    string
		}{{"cp2", "w1 w2 w3"}, {"cp2", "w1 w2 w3"}, {"w2", "w3"}, {"w2", "w3"}, {"w3", ""}} {
			if err := u.run(t, c.failing, nil); !errors.Is(err, errGate) || model.Join(u.left(), " ") != c.left {
				t.Fatalf("the check fails for %s: %v; %v are left, want %s", c.failing, err, u.left(), c.left)
			}
		}
		if err := errors.Join(u.run(t, "", nil), u.done()); err != nil || model.Join(u.passed, " ") != "cp2 w1 w2 w3" {
			t.Errorf("%v passed: %v", u.passed, err)
		}
	})
}

func TestPauseFollowsOneHostOfABatch(t *testing.T) {
	for _, answer := range []error{nil, errGate} {
		synctest.Test(t, func(t *testing.T) {
			u, pauses := newGatedUpgrade("w1", "w2", "w3"), 0
			err := u.run(t, "", func(after model.HostID) error {
				if pauses++; after != "w1" || len(u.left()) != 2 || len(u.marked) > 0 {
					t.Errorf("paused after %s, with %v left and %v marked", after, u.left(), u.marked)
				}
				return answer
			})
			if !errors.Is(err, answer) || pauses != 1 || (u.done() == nil) != (answer == nil) {
				t.Errorf("answer %v: %d pauses, %v left: %v", answer, pauses, u.left(), err)
			}
		})
	}
}

func TestNoPauseAfterTheLastHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := newGatedUpgrade("w1")
		if err := u.run(t, "", func(model.HostID) error { return errGate }); err != nil || len(u.passed) != 1 {
			t.Errorf("%v passed: %v", u.passed, err)
		}
	})
}
