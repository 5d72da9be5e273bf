package engine

import (
	"errors"
	"testing"
	"testing/synctest"

	"quorate.dev/quorate/internal/model"
)

// The restart is an outage, so it is planned after the write, which a webhook rejects.
func TestRejectedWritesWaitForTheRepair(t *testing.T) {
	for _, helps := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			w := simulated(1, "cp1", "cp1")
			w.truth.Addons["cluster"] = model.Valid("earlier")
			w.truth.Edit("cp1", func(h *model.Host) { h.Components[model.APIServer].Running = model.Is(model.Older) })
			restarted := func() bool { return w.truth.Hosts["cp1"].Components[model.APIServer].Running.Not(model.Older) }
			w.webhookDown = func() bool { return !helps || !restarted() }
			err := w.apply(t)
			if !restarted() || helps && errors.Join(err, w.done()) != nil || !helps && !errors.As(err, new(RejectedError)) {
				t.Errorf("the restart helps: %t, was done: %t; %v", helps, restarted(), err)
			}
		})
	}
}
