package apply

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestPackagesFollowTheLastCheckOfAResumedUpgrade(t *testing.T) {
	ob := &observe.Observation{Goal: withWorkers(t, 1), Facts: map[model.HostID]inspect.Facts{
		"w1": {CheckPending: true, Services: map[model.Component]service.State{model.Kubelet: {Version: "v1.36.3"}}}}}
	ob.Goal.Host("w1").Services[model.Kubelet] = &service.Service{Kind: service.Adopted{}}
	w1 := hosttest.New("w1")
	w1.Handle(hosttest.Frames(map[string]string{"other": "kubelet", "stale": "kubelet"}))
	var said strings.Builder
	c := &Change{Seen: ob, Targets: []engine.Target{{Last: true}}, op: Operation{Hosts: map[model.HostID]host.Host{"w1": w1},
		Engine: &engine.Engine{Events: func(ev engine.Event) { said.WriteString(ev.Text) }}}}
	c.planGate()
	c.planPackages(t.Context())
	testenv.Contains(t, c.Text(), "after the check has passed, apply updates the packages kubelet", "and update the packages on w1")
	if err := c.applyTargets(t.Context()); err == nil || said.Len() > 0 {
		t.Fatalf("before the check: %v\n%s", err, &said)
	}
	c.unchecked = nil // it has passed
	testenv.Check(t, c.applyTargets(t.Context()))
	testenv.Contains(t, said.String(), "w1: updated the packages kubelet to v1.36.3")
}
