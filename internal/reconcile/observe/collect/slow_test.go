package collect

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/limits"
)

// Slow control plane nodes raise the probe's timeout, and workers do not affect it.
func TestProbeLimit(t *testing.T) {
	o := &Observer{facts: map[model.HostID]inspect.Facts{}, File: &spec.Cluster{}}
	o.File.Spec.Hosts = []spec.Host{{Name: "cp1", Roles: []string{spec.RoleControlPlane}}, {Name: "w1", Roles: []string{spec.RoleWorker}}}
	for _, c := range []struct {
		id    model.HostID
		facts inspect.Facts
		want  time.Duration
	}{
		{"cp1", inspect.Facts{Took: time.Second}, limits.Probe},
		{"w1", inspect.Facts{Took: 19 * time.Second}, limits.Probe},
		{"cp1", inspect.Facts{Took: 20 * time.Second, Err: errors.New("no answer")}, limits.Probe},
		{"cp1", inspect.Facts{Took: 5 * time.Second}, 40 * time.Second},
		{"cp1", inspect.Facts{Took: time.Second}, 40 * time.Second},
		{"cp1", inspect.Facts{Took: 15 * time.Second}, limits.SlowProbe},
	} {
		o.note(c.id, c.facts)
		if got := inspect.Limit(o.slowest); got != c.want {
			t.Errorf("after %s took %s (%v): %s, want %s", c.id, c.facts.Took, c.facts.Err, got, c.want)
		}
	}
}

// A slow control plane node is waited for, unless another one is fast.
func TestSlowFirstObservation(t *testing.T) {
	for quick, want := range map[bool]time.Duration{false: 45 * time.Second, true: limits.Probe} {
		synctest.Test(t, func(t *testing.T) {
			o := &Observer{facts: map[model.HostID]inspect.Facts{}, File: &spec.Cluster{}}
			o.File.Spec.Hosts = []spec.Host{{Name: "cp2", Roles: []string{spec.RoleControlPlane}}}
			if quick {
				o.note("cp2", inspect.Facts{Took: time.Second})
			}
			begun := time.Now()
			f := o.unlessOthersAreFaster(t.Context(), func(ctx context.Context) inspect.Facts {
				select {
				case <-ctx.Done():
					return inspect.Facts{Err: ctx.Err()}
				case <-time.After(45 * time.Second):
					return inspect.Facts{}
				}
			})
			if took := time.Since(begun); took != want || unresponsive(f.Err) != quick {
				t.Errorf("another is quick: %v; it took %s: %v", quick, took, f.Err)
			}
		})
	}
}

// A control plane node that is always slow is not late, but one that is much slower than before is.
func TestSlowIsNotLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		takes := 3 * patience
		o, _ := observer(t, func(ctx context.Context, c host.Cmd, in []byte) (host.Result, error) {
			time.Sleep(takes)
			return observetest.Answers()(ctx, c, in)
		})
		if _, err := o.Observe(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, late := range []bool{false, true} {
			if late {
				takes *= 3
			}
			if ob, err := o.Observe(t.Context(), "cp3"); err != nil || ob.Overdue("cp3") != late {
				t.Errorf("it takes %s, and should be late: %t (%v)", takes, late, err)
			}
		}
		time.Sleep(takes)
	})
}
