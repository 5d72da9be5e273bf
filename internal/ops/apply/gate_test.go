package apply

import (
	"errors"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

func TestOmittingTheFlagDoesNotSkipAPendingCheck(t *testing.T) {
	ob := &observe.Observation{Goal: withWorkers(t, 2), Facts: map[model.HostID]inspect.Facts{"w2": {CheckPending: true}}}
	c := &Change{Seen: ob, Targets: []engine.Target{{Last: true}}}
	if c.planGate(); c.Empty() || c.gate() == nil || strings.Contains(c.Text(), "nothing to do") {
		t.Errorf("the check is forgotten:\n%s", c.Text())
	}
	if err := c.applyTargets(t.Context()); !errors.Is(err, UncheckedError{"w2"}) {
		t.Errorf("got %v", err)
	}
}
