package engine

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/testenv"
)

// overVPN observes a world, all of whose hosts are out of reach for a while.
type overVPN struct {
	*world
	from, until time.Time
}

func (v *overVPN) Observe(ctx context.Context, _ ...model.HostID) (*observe.Observation, error) {
	isDown := time.Now().After(v.from) && time.Now().Before(v.until)
	facts := map[model.HostID]inspect.Facts{}
	v.mu.Lock()
	clear(v.dead)
	for _, id := range v.truth.IDs() {
		facts[id] = inspect.Facts{}
		if isDown {
			v.dead[id] = true
			facts[id] = inspect.Facts{Err: host.ErrUnreachable}
		}
	}
	v.mu.Unlock()

	ob, err := v.world.Observe(ctx)
	ob.Facts = facts
	return ob, err
}

func (v *overVPN) Glance(ctx context.Context, _ bool) (*observe.Observation, error) {
	return v.Observe(ctx)
}
func (v *overVPN) QueryServers(ctx context.Context) (*observe.Observation, error) {
	return v.Observe(ctx)
}

func TestLostVPNCostsAPause(t *testing.T) {
	for lasts, continues := range map[time.Duration]bool{100 * time.Second: true, time.Hour: false} {
		for after := 5 * time.Second; after < time.Minute; after += 10 * time.Second {
			synctest.Test(t, func(t *testing.T) {
				from := time.Now().Add(after)
				v := &overVPN{simulated(1, "cp1", "cp1 cp2 cp3"), from, from.Add(lasts)}
				paused := false
				e := &Engine{eyes: v, rules: v.rules(), Events: func(ev Event) {
					paused = paused || strings.Contains(ev.Text, "no host can be reached")
				}}
				p, _, err := e.Plan(t.Context())
				testenv.Check(t, err)

				err = e.Apply(t.Context(), p)

				if !paused || (err == nil) != continues || time.Since(from) > 10*time.Minute {
					t.Errorf("down for %s after %s: paused %t, ended after %s with %v", lasts, after, paused, time.Since(from), err)
				}
				if continues {
					testenv.Check(t, v.done())
				}
			})
		}
	}
}
