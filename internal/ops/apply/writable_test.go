package apply

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"quorate.dev/quorate/internal/reconcile/engine"
)

func TestRecoveryEndsWithAWrite(t *testing.T) {
	for _, c := range []struct {
		steps    error
		rejected int // writes
	}{{nil, 0}, {nil, 3}, {nil, 1000}, {engine.DeferredError{}, 1000}} {
		synctest.Test(t, func(t *testing.T) {
			var notes []string
			e := &engine.Engine{Events: func(ev engine.Event) { notes = append(notes, ev.Kind) }}
			writes := 0
			err := thenWrite(t.Context(), e, func() error { e.Events(engine.Event{Kind: engine.Finished}); return c.steps },
				func(context.Context) error {
					if writes++; writes <= c.rejected {
						return errors.New("rejected")
					}
					return nil
				})
			fails := c.rejected == 1000
			if errors.As(err, new(UnwritableError)) != fails || errors.As(err, new(engine.DeferredError)) ||
				slices.Contains(notes, engine.Finished) == fails {
				t.Errorf("%+v: %v, after the events %v", c, err, notes)
			}
		})
	}
}
