//go:build lab

package e2e

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/util/testenv"
)

// trial is a cluster with spare hosts that is changed repeatedly, while clients send requests through its worker's node-local load
// balancer.
type trial struct {
	*cluster
	seed   uint64
	random *rand.Rand    // for the current trial
	all    *spec.Cluster // the cluster file with every host
	voters []string      // the control plane nodes now in the file
	worst  int           // how many failed applies are tolerated
}

// draw seeds the n-th trial, so that its random choices do not depend on how many the earlier trials made.
func (x *trial) draw(n int) { x.random = rand.New(rand.NewPCG(x.seed, uint64(n))) }

// newTrial creates a cluster of one control plane node and a worker. The other hosts are spares.
func newTrial(t *testing.T, c *cluster) *trial {
	t.Helper()
	x := &trial{seed: testenv.Seed(t), cluster: c, all: c.load(t)}
	x.only(t, x.controlPlanes()[0])
	x.apply(t).want(t, 0)
	x.admin(t)
	return x
}

func (x *trial) worker() string { return x.workers()[0] }

// only sets the control plane nodes of the cluster file.
func (x *trial) only(t *testing.T, names ...string) {
	t.Helper()
	x.voters = names
	x.edit(t, func(f *spec.Cluster) {
		f.Spec.Hosts = slices.DeleteFunc(slices.Clone(x.all.Spec.Hosts), func(h spec.Host) bool {
			return h.Name != x.worker() && !slices.Contains(names, h.Name)
		})
	})
}

func (x *trial) spare() []string {
	return slices.DeleteFunc(x.controlPlanes(), func(h string) bool { return slices.Contains(x.voters, h) })
}

func (x *trial) pick(from []string) string { return from[x.random.IntN(len(from))] }

// whole fails the test unless the cluster matches its file: the plan is empty, there is one etcd cluster with the right voting members,
// all nodes are Ready, and removed hosts are clean.
func (x *trial) whole(t *testing.T) {
	t.Helper()
	x.nothingToDo(t)
	x.oneEtcd(t, x.voters...)
	x.nodesReady(t, x.worker(), append(slices.Clone(x.voters), x.worker())...)
	x.cleaned(t, x.spare()...)
}

// killed runs apply until it succeeds, and kills each run after about every steps: usually just after a step is done, sometimes just
// after one starts.
func (x *trial) killed(t *testing.T, every int, args ...string) (kills, runs int) {
	t.Helper()
	for failed := 0; ; {
		if runs++; runs > 500 {
			t.Fatalf("it comes to no end with quorate killed %d times", kills)
		}
		at, n := engine.StepDone, 1+x.random.IntN(2*every-1)
		if x.random.IntN(3) == 0 {
			at, n = engine.StepRun, 1+x.random.IntN(2*every+2)
		}
		r, key := x.begin(t, args...), ""
		if r.until(func(ev engine.Event) bool {
			if ev.Kind == at {
				n, key = n-1, ev.Step.Key()
			}
			return ev.Kind == at && n == 0
		}) {
			r.kill()
		}
		switch code := r.end(); {
		case code == 0:
			return kills, runs
		case code < 0:
			kills++
			t.Logf("kill %d: at %q %s", kills, at, key)
		default:
			failed = x.failed(t, r, code, failed)
		}
	}
}

// finish runs apply until it succeeds.
func (x *trial) finish(t *testing.T, args ...string) (runs int) {
	t.Helper()
	for failed := 0; ; {
		runs++
		r := x.begin(t, args...)
		code := r.end()
		if code == 0 {
			return runs
		}
		failed = x.failed(t, r, code, failed)
	}
}

// failed counts a failed apply, and fails the test if there are too many.
func (x *trial) failed(t *testing.T, r *running, code, before int) int {
	t.Helper()
	if code < 0 || before >= x.worst {
		t.Fatalf("apply: exit %d, after %d that failed\n%s", code, before, r.err.String())
	}
	t.Logf("apply: exit %d\n%s", code, said(r))
	return before + 1
}

// said returns the failed steps and the stderr of an apply, without the lines about cached artifacts.
func said(r *running) string {
	var failures string
	for _, ev := range r.seen {
		if ev.Kind == engine.StepFail {
			failures += fmt.Sprintf("%s failed after %.1f s: %s: %s\n", ev.At.Format(time.TimeOnly), ev.Took.Duration().Seconds(), ev.Step.Key(),
				ev.Err)
		}
	}
	return failures + strings.Join(slices.DeleteFunc(strings.Split(strings.TrimSpace(r.err.String()), "\n"),
		func(l string) bool { return strings.Contains(l, " cached ") }), "\n")
}
