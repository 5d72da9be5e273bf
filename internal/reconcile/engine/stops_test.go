package engine

import (
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
)

// An interrupted upgrade completes its current intermediate version before the next one.
func TestWayGoesOnWhereItWasCutShort(t *testing.T) {
	for _, c := range []struct{ api1, api2, kubelet, first string }{
		{"v1.33.4", "v1.33.4", "v1.33.4", "v1.34.1"},
		{"v1.34.2", "v1.33.4", "v1.33.4", "v1.34.2"},
		{"v1.34.2", "v1.34.2", "v1.33.4", "v1.34.2"},
		{"v1.34.2", "v1.34.2", "v1.34.2", "v1.35.4"},
		{"v1.35.4", "v1.34.2", "v1.34.2", "v1.35.4"},
	} {
		ob := &observe.Observation{Have: model.New("prod"), Goal: &goal.Goal{File: &spec.Cluster{}}}
		ob.Goal.Artifacts.Versions.Kubernetes, ob.Goal.File.Spec.Upgrade.Through = "v1.35.4", []string{"v1.34.1"}
		for id, api := range map[model.HostID]string{"cp1": c.api1, "cp2": c.api2} {
			h := model.Host{Roles: model.ControlPlane}
			h.Components[model.APIServer].Version, h.Components[model.Kubelet].Version = api, c.kubelet
			ob.Have.Put(id, h)
		}
		if got := upgradePath(ob); got[0].Kubernetes != c.first || len(got) > 2 || got[len(got)-1].Kubernetes != "v1.35.4" {
			t.Errorf("%v: %q", c, got)
		}
	}
}

// A target's artifacts are replaced once they are fetched. The run must still skip the kubelets that the plan skipped.
func TestAimKnowsTheFollowingVersion(t *testing.T) {
	var e Engine
	s := Target{following: "v1.35.4"}
	if e.aim(s); e.observer.Artifacts.Following != s.following {
		t.Errorf("the goal is followed by %q", e.observer.Artifacts.Following)
	}
}
