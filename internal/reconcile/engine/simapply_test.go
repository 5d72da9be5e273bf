package engine

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/util/testenv"
)

// However long each step takes, an apply reaches the goal, runs exclusive steps one at a time, and keeps the cluster serving if its plan
// promised that.
func TestSimulatedApply(t *testing.T) {
	t.Parallel()
	for _, s := range sims {
		for _, seed := range testenv.Seeds(t, 1, 3) {
			synctest.Test(t, func(t *testing.T) {
				w := simulated(seed, s.from, s.to)
				begun := time.Now()
				if err := errors.Join(w.apply(t), w.done()); err != nil {
					t.Errorf("%q to %q, seed %d, after %s: %v", s.from, s.to, seed, time.Since(begun), err)
				}
				for _, l := range w.wrong {
					t.Errorf("%q to %q, seed %d: %s", s.from, s.to, seed, l)
				}
			})
		}
	}
}

// A worker on which every step fails does not hold up the control plane nodes. They reach the goal, and the apply returns the worker's
// error.
func TestSimulatedBrokenWorker(t *testing.T) {
	t.Parallel()
	for _, s := range sims {
		synctest.Test(t, func(t *testing.T) {
			w := simulated(1, s.from, s.to)
			w.broken = "w1"
			w.truth.Edit("w1", func(h *model.Host) {
				h.Binaries = model.Is("older")
				h.Components[model.Kubelet].Running = model.Is("")
			})
			err := w.apply(t)
			var failed FailedError
			if !errors.As(err, &failed) || failed.Step.Host != "w1" {
				t.Errorf("%q to %q: %v", s.from, s.to, err)
			}
			if h := w.truth.Health(); !h.Etcd || !h.API {
				t.Errorf("%q to %q: %+v", s.from, s.to, h)
			}
			for id, h := range w.want.Hosts {
				if is := w.truth.Hosts[id]; h.Roles.Has(model.ControlPlane) && !(is.Runs(model.APIServer) && is.Etcd.Member.Is(model.Voter)) {
					t.Errorf("%q to %q: %s is no member", s.from, s.to, id)
				}
			}
			for id, is := range w.truth.Hosts {
				if w.want.Hosts[id].Roles == 0 && is.Etcd.Member.Is(model.Voter) {
					t.Errorf("%q to %q: %s is still a member", s.from, s.to, id)
				}
			}
		})
	}
}

// Steps fail, and a host loses power midway. Each apply ends in bounded time, and once the host is back, further applies reach the same
// goal.
func TestSimulatedLosses(t *testing.T) {
	t.Parallel()
	longest := time.Duration(0)
	defer func() { t.Logf("the longest apply took %s", longest) }()
	for _, s := range sims {
		for _, seed := range testenv.Seeds(t, 2, 7) {
			synctest.Test(t, func(t *testing.T) {
				w := simulated(seed, s.from, s.to)
				w.fails = 15
				ids := w.truth.IDs()
				w.cut, w.cutAt = ids[w.r.IntN(len(ids))], 1+w.r.IntN(40)
				for range 8 {
					begun := time.Now()
					err := w.apply(t)
					longest = max(longest, time.Since(begun))
					if took := time.Since(begun); took > 9*time.Minute {
						t.Errorf("%q to %q, seed %d: an apply took %s and ended with %v", s.from, s.to, seed, took, err)
					}
					if err == nil && len(w.dead) == 0 {
						break
					}
					clear(w.dead)
				}
				if err := w.done(); err != nil {
					t.Errorf("%q to %q, seed %d, %s lost: %v", s.from, s.to, seed, w.cut, err)
				}
				for _, l := range w.wrong {
					t.Errorf("%q to %q, seed %d: %s", s.from, s.to, seed, l)
				}
			})
		}
	}
}

// A recovery with slow and failing steps completes if the same command is repeated. Once the lost hosts are back, apply does the rest.
func TestSimulatedRecovery(t *testing.T) {
	t.Parallel()
	for _, seed := range testenv.Seeds(t, 4, 10) {
		synctest.Test(t, func(t *testing.T) {
			w := simulated(seed, "cp1 cp2 cp3", "cp1 cp2 cp3")
			w.fails = 8
			w.dead["cp2"], w.dead["cp3"] = true, true
			w.want.Survivor = "cp1"
			w.want.Recovery = model.Recovery{ID: "new", Own: seed%2 == 0, Supersedes: model.SetOf("old"),
				Others: model.SetOf[model.HostID]("cp2", "cp3")}
			var err error
			for range 8 {
				err = w.apply(t)
				if errors.As(err, new(DeferredError)) {
					break
				}
			}
			e := w.truth.Hosts["cp1"].Etcd
			if !errors.As(err, new(DeferredError)) || !e.Recovery.InPlace || e.Recovery.Chosen.ID != "" ||
				!steptest.Observed(w.truth, "cp2", "cp3").Health().API {
				t.Errorf("seed %d: it ends with %v and %+v", seed, err, e)
			}
			clear(w.dead)
			w.want.Survivor, w.want.Recovery = "", model.Recovery{}
			for range 8 {
				if err = w.apply(t); err == nil {
					break
				}
			}
			if err := w.done(); err != nil {
				t.Errorf("seed %d: %v", seed, err)
			}
			for _, l := range w.wrong {
				t.Errorf("seed %d: %s", seed, l)
			}
		})
	}
}
