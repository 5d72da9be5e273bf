package podnetwork

import (
	"context"
	"errors"
	"slices"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

func TestPendingIncludesNodesThatCannotBeQueried(t *testing.T) {
	ob := &observe.Observation{Goal: &goal.Goal{Layout: layout.Systemd(), Hosts: map[model.HostID]*goal.Host{}},
		Facts: map[model.HostID]inspect.Facts{"down": {Err: host.ErrUnreachable}}}
	hosts := map[model.HostID]host.Host{}
	for id, output := range map[model.HostID]string{"verified": "yes\n", "marked": "", "failing": "yes\n", "down": ""} {
		h := hosttest.New(string(id))
		h.Handle(func(_ context.Context, _ host.Cmd, stdin []byte) (host.Result, error) {
			if id == "failing" {
				return host.Result{}, errors.New("connection lost")
			}
			return hosttest.Framed(stdin, "ok", output)
		})
		hosts[id], ob.Goal.Hosts[id] = h, &goal.Host{}
	}
	if got := Pending(t.Context(), ob, hosts, ob.Goal.IDs()); !slices.Equal(got, []model.HostID{"failing", "marked"}) {
		t.Errorf("pending: %v", got)
	}
}
