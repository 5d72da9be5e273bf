package look

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/host"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/observe/observetest"
	"quorate.dev/quorate/internal/observe/probe"
	"quorate.dev/quorate/internal/spec"
)

// Slow control planes have longer for a look, and a worker changes nothing of that.
func TestProbeLimit(t *testing.T) {
	o := &Observer{facts: map[model.HostID]probe.Facts{}, File: &spec.Cluster{}}
	o.File.Spec.Hosts = []spec.Host{{Name: "cp1", Roles: []string{spec.RoleControlPlane}}, {Name: "w1", Roles: []string{spec.RoleWorker}}}
	for _, c := range []struct {
		id    model.HostID
		facts probe.Facts
		want  time.Duration
	}{
		{"cp1", probe.Facts{Took: time.Second}, probe.Timeout},
		{"w1", probe.Facts{Took: 19 * time.Second}, probe.Timeout},
		{"cp1", probe.Facts{Took: 20 * time.Second, Err: errors.New("no answer")}, probe.Timeout},
		{"cp1", probe.Facts{Took: 5 * time.Second}, 40 * time.Second},
		{"cp1", probe.Facts{Took: time.Second}, 40 * time.Second},
		{"cp1", probe.Facts{Took: 15 * time.Second}, probe.MostTime},
	} {
		o.note(c.id, c.facts)
		if got := probe.Limit(o.slowest); got != c.want {
			t.Errorf("after %s took %s (%v): %s, want %s", c.id, c.facts.Took, c.facts.Err, got, c.want)
		}
	}
}

// One slow control plane alone is waited for; beside a quick one it is not.
func TestSlowFirstLook(t *testing.T) {
	for quick, want := range map[bool]time.Duration{false: 45 * time.Second, true: probe.Timeout} {
		synctest.Test(t, func(t *testing.T) {
			o := &Observer{facts: map[model.HostID]probe.Facts{}, File: &spec.Cluster{}}
			o.File.Spec.Hosts = []spec.Host{{Name: "cp2", Roles: []string{spec.RoleControlPlane}}}
			if quick {
				o.note("cp2", probe.Facts{Took: time.Second})
			}
			begun := time.Now()
			f := o.unlessOthersAreFaster(t.Context(), func(ctx context.Context) probe.Facts {
				select {
				case <-ctx.Done():
					return probe.Facts{Err: ctx.Err()}
				case <-time.After(45 * time.Second):
					return probe.Facts{}
				}
			})
			if took := time.Since(begun); took != want || silent(f.Err) != quick {
				t.Errorf("another is quick: %v; it took %s: %v", quick, took, f.Err)
			}
		})
	}
}

// A control plane that always takes long is not late; one that takes much longer than before is.
func TestSlowIsNotLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		takes := 3 * patience
		o, _ := observer(t, func(ctx context.Context, c host.Cmd, in []byte) (host.Result, error) {
			time.Sleep(takes)
			return observetest.Answers()(ctx, c, in)
		})
		if _, err := o.Look(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, late := range []bool{false, true} {
			if late {
				takes *= 3
			}
			if ob, err := o.Look(t.Context(), "cp3"); err != nil || ob.Overdue("cp3") != late {
				t.Errorf("it takes %s, and should be late: %t (%v)", takes, late, err)
			}
		}
		time.Sleep(takes)
	})
}
