package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/run"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/reconcile/step/upgrade"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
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
	g.Applies = func(s plan.Step, ob *observe.Observation) bool { return Upgrades(s.About(), ob.Have, ob.Goal.Want) }
	g.Mark = func(_ context.Context, _ *observe.Observation, ids []model.HostID) error {
		u.marked = lists.Add(u.marked, ids...)
		return nil
	}
	check := func(ob *observe.Observation, id model.HostID) error {
		if slices.Contains(u.left(), id) || !ob.Have.At(id).Node.Configured.Is(true) {
			t.Errorf("%s is checked before it is back in service", id)
		}
		if id == failing {
			return errGate
		}
		u.marked, u.passed = lists.Without(u.marked, []model.HostID{id}), append(u.passed, id)
		return nil
	}
	g.Check = func(_ context.Context, ob *observe.Observation, ids []model.HostID) error {
		return errors.Join(lists.Map(ids, func(id model.HostID) error { return check(ob, id) })...)
	}
	e := &Engine{eyes: u.world, rules: u.rules(), Gates: []*Gate{disruptionGate(passes), g}}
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

func passes() error { return nil }

// disruptionGate applies to the same steps as the comparison with a baseline.
func disruptionGate(check func() error) *Gate {
	return &Gate{
		Applies: func(s plan.Step, ob *observe.Observation) bool { return plan.Disrupts(s, ob.Have) },
		Final:   func(s plan.Step) bool { return s.About().Irreversible },
		Mark:    func(context.Context, *observe.Observation, []model.HostID) error { return nil },
		Check:   func(context.Context, *observe.Observation, []model.HostID) error { return check() },
	}
}

func TestHarmfulRestartReachesOneBatch(t *testing.T) {
	for _, v := range []model.Component{model.Etcd, model.APIServer, model.Scheduler, model.Containerd, model.Kubelet} {
		synctest.Test(t, func(t *testing.T) {
			u := newGatedUpgrade()
			u.want.Batch = 1
			running := lists.Where(u.truth.IDs(), func(id model.HostID) bool { return u.truth.At(id).Runs(v) })
			for _, id := range running {
				u.truth.Edit(id, func(h *model.Host) { h.Components[v].Running = model.Is("older") })
			}

			err := u.applyThrough(t, disruptionGate(func() error { return errGate }))

			restarted := lists.Where(running, func(id model.HostID) bool { return !u.truth.Hosts[id].Components[v].Running.Is("older") })
			if !errors.Is(err, errGate) || len(restarted) != 1 {
				t.Errorf("%s restarted on %v: %v", v, restarted, err)
			}
		})
	}
}

func TestRepairDoesNotWaitForAnUncheckedHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := newGatedUpgrade()
		checks := 0
		g := disruptionGate(func() error {
			checks++
			if checks > 1 {
				return u.done()
			}
			u.truth.Edit("cp2", func(h *model.Host) { run.Pause(h, model.Scheduler) })
			return remote.ErrNotYet
		})
		g.Unchecked = []model.HostID{"cp1"}

		if err := u.applyThrough(t, g); err != nil || checks != 2 {
			t.Errorf("%d checks: %v", checks, err)
		}
	})
}

func TestBatchesOfWorkersGrow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const cps, workers = "cp1 cp2 cp3", "w1 w2 w3 w4 w5 w6 w7"
		w := simulated(1, cps, cps)
		w.want = steptest.Want(cps, workers)
		w.truth = steptest.Made(cps, workers)
		for _, id := range w.truth.IDs() {
			w.truth.Edit(id, func(h *model.Host) { h.Components[model.Kubelet].Running = model.Is("older") })
		}
		var sizes []int
		g := disruptionGate(passes)
		g.Mark = func(_ context.Context, _ *observe.Observation, ids []model.HostID) error {
			sizes = append(sizes, len(ids))
			return nil
		}

		if err := w.applyThrough(t, g); err != nil || !slices.Equal(sizes, []int{1, 1, 1, 1, 1, 2, 3}) {
			t.Errorf("batches of %v: %v", sizes, err)
		}
	})
}

func TestRemovedHostIsCleanedUpOnlyAfterTheCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := simulated(1, "cp1", "cp1")
		w.truth = steptest.Fresh(w.want, steptest.Made("cp1", "w1 w2"))

		err := w.applyThrough(t, disruptionGate(func() error { return errGate }))
		if h := w.truth.Hosts["w2"]; !errors.Is(err, errGate) || h.Clean.Is(true) {
			t.Errorf("clean: %v: %v", h.Clean, err)
		}

		slow := disruptionGate(passes)
		slow.Mark = func(ctx context.Context, _ *observe.Observation, _ []model.HostID) error {
			return pause(ctx, time.Minute)
		}
		testenv.Check(t, w.applyThrough(t, slow), w.done())
	})
}

// stages applies through the gate, and returns the hosts of the selected steps that started together.
func (w *world) stages(t *testing.T, selected func(plan.About) bool) (all [][]model.HostID) {
	e := &Engine{eyes: w, rules: w.rules(), Gates: []*Gate{disruptionGate(passes)}}
	e.Events = func(ev Event) {
		switch {
		case ev.Kind == StageRun:
			all = append(all, nil)
		case ev.Kind == StepRun && selected(*ev.Step):
			all[len(all)-1] = append(all[len(all)-1], ev.Step.Host)
		}
	}
	p, _, err := e.Plan(t.Context())
	testenv.Check(t, err, e.Apply(t.Context(), p), w.done())
	return lists.Where(all, func(ids []model.HostID) bool { return len(ids) > 0 })
}

func TestOrderOfRemovals(t *testing.T) {
	for name, tc := range map[string]struct {
		controlPlanes, workers string // all but cp1 and w1 are removed
		restarts               model.HostID
		want                   string
	}{
		"a worker goes before other drains": {controlPlanes: "cp1 cp2", workers: "w1 w2", want: "[[w2] [cp2]]"},
		"a restart may make room":           {controlPlanes: "cp1", workers: "w1 w2", restarts: "w1", want: "[[w1] [w2]]"},
		"batches of drains do not grow":     {controlPlanes: "cp1", workers: "w1 w2 w3 w4 w5", want: "[[w2] [w3] [w4] [w5]]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := simulated(1, "cp1", "cp1")
			w.truth = steptest.Fresh(w.want, steptest.Made(tc.controlPlanes, tc.workers))
			if tc.restarts != "" {
				w.truth.Edit(tc.restarts, func(h *model.Host) { h.Components[model.Kubelet].Running = model.Is("older") })
			}

			got := w.stages(t, func(a plan.About) bool { return a.Drains || (a.Host == tc.restarts && a.Kind == "run-kubelet") })
			if fmt.Sprint(got) != tc.want {
				t.Errorf("%s: got %v, want %s", name, got, tc.want)
			}
		})
	}
}

// The check that was put off passes only once cp1's kubelet runs, and the planner would start that together with the other restarts.
func TestRepairGoesBeforeACheckThatWasPutOff(t *testing.T) {
	for _, result := range []error{nil, errGate} {
		synctest.Test(t, func(t *testing.T) {
			u := newGatedUpgrade()
			for _, id := range u.truth.IDs() {
				u.truth.Edit(id, func(h *model.Host) { h.Components[model.Kubelet].Running = model.Is("older") })
			}
			u.truth.Edit("cp1", func(h *model.Host) { run.Pause(h, model.Kubelet) })
			isOlder := func(id model.HostID) bool { return u.truth.At(id).Components[model.Kubelet].Running.Is("older") }
			unchanged := func() int { return len(lists.Where(u.truth.IDs(), isOlder)) }

			due := true
			g := disruptionGate(passes)
			g.Waits = func(s plan.Step, ob *observe.Observation) bool { return due && g.Applies(s, ob) }
			g.CatchUp = func(_ context.Context, ob *observe.Observation, _ []plan.Step) error {
				if !ob.Have.At("cp1").Runs(model.Kubelet) || unchanged() != 5 {
					t.Errorf("the check comes before the repair, or after a restart: %d hosts are unchanged", unchanged())
				}
				due = false
				return result
			}

			err := u.applyThrough(t, g)
			if !errors.Is(err, result) || due || (unchanged() == 0) != (result == nil) {
				t.Errorf("the check returns %v: %d hosts are unchanged: %v", result, unchanged(), err)
			}
		})
	}
}
