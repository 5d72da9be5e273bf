package apply

import (
	"errors"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/check/upgrade"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/util/finding"
)

// What blocks an upgrade does not block the replacement of a node. Without such work, the plan is blocked instead of empty.
func TestStoppedUpgrade(t *testing.T) {
	r := upgrade.Report{Findings: upgrade.Findings{{Level: finding.Error, Check: "runtimes", Problem: "Docker"}}}
	g := observetest.Three(t).Goal(t)
	for workers, says := range map[string]string{"w2": "note: the upgrade stops before 1.24: Docker", "w1": "cp1: Docker"} {
		want := steptest.Want("cp1", workers)
		ob := &observe.Observation{Goal: g, Have: steptest.Observed(steptest.Fresh(want, steptest.Made("cp1", "w1")))}
		c := Change{Seen: ob, Targets: []engine.Target{{File: g.File}}, op: Operation{Engine: &engine.Engine{}, AcceptOutage: true},
			plan: plan.Make(ob.Have, want, step.Rules()), before: release.NoDockershim}
		if c.explainStop(r); (c.Refusal() == nil) != (workers == "w2") || !strings.Contains(c.Text(), says) {
			t.Errorf("%s:\n%s", workers, c.Text())
		}
	}
}

// The result names what still blocks the upgrade after the plan, and counts as a blocked plan.
func TestResultOfAStoppedUpgrade(t *testing.T) {
	ob := &observe.Observation{Goal: observetest.Three(t).Goal(t), Have: model.New("prod")}
	h := model.Host{Roles: model.ControlPlane}
	h.Components[model.APIServer].Version = "v1.34.3"
	ob.Have.Put("cp1", h)
	c := Change{op: Operation{Engine: &engine.Engine{}}, to: ob.Goal.Artifacts.Versions, before: 35}
	const want = "stopped at Kubernetes v1.34.3, and will not continue to 1.35 until you resolve this:\n  no API server"
	if err := c.stopped(t.Context(), ob); !errors.As(err, new(engine.BlockedError)) || !strings.Contains(err.Error(), want) {
		t.Error(err)
	}
}
