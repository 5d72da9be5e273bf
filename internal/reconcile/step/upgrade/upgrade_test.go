package upgrade

import (
	"testing"

	"quorate.dev/quorate/internal/model"
)

// A node that fails after its drain still counts against the batch. One that was down before does not hold up the upgrade.
func TestFailedNodeHoldsBackTheNextDrain(t *testing.T) {
	for drained, drains := range map[bool]int{true: 0, false: 1} {
		have, want := model.New("t"), model.New("t")
		for _, id := range []model.HostID{"w1", "w2", "w3"} {
			h := model.Host{Roles: model.Worker, Reached: model.Is(true), Node: model.NodeState{Registered: model.Is(true), Ready: model.Is(true)}}
			h.Components[model.Kubelet] = model.ComponentState{Running: model.Is("x"), Version: "v1.35.2"}
			have.Put(id, h)
			h.Components[model.Kubelet].Version = "v1.36.3"
			want.Put(id, h)
		}
		have.Put("w1", model.Host{Roles: model.Worker,
			Node: model.NodeState{Registered: model.Is(true), Configured: model.Is(false), Drained: model.Is(drained)}})
		if got := len(DrainRule(have, want)); got != drains {
			t.Errorf("w1 is drained: %v; %d drains start", drained, got)
		}
	}
}
