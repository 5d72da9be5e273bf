package engine

import (
	"context"
	"testing"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
)

// fixedVersion observes one API server against the engine's current goal.
type fixedVersion struct {
	observer
	engine  *Engine
	version string
}

func (f fixedVersion) Observe(ctx context.Context, _ ...model.HostID) (*observe.Observation, error) {
	return f.QueryServers(ctx)
}

func (f fixedVersion) QueryServers(context.Context) (*observe.Observation, error) {
	ob := &observe.Observation{Have: model.New("prod"), Goal: &goal.Goal{File: f.engine.observer.File, Artifacts: f.engine.observer.Artifacts}}
	h := model.Host{Roles: model.ControlPlane}
	h.Components[model.APIServer].Version = f.version
	ob.Have.Put("cp1", h)
	ob.Goal.Want = ob.Have.Clone()
	return ob, nil
}

// onTheWay returns an engine whose file specifies v1.34.3.
func onTheWay(t *testing.T, running string) *Engine {
	file := &spec.Cluster{}
	file.Spec.Kubernetes.Version, file.Spec.Upgrade.Through = "v1.34.3", []string{"v1.23.6"}
	versions, err := goal.VersionsOf(file)
	if err != nil {
		t.Fatal(err)
	}
	e := New(file, goal.Artifacts{Versions: versions}, nil)
	e.eyes, e.rules = fixedVersion{engine: e, version: running}, nil
	return e
}

func TestTargetsEndBeforeAMinorVersion(t *testing.T) {
	for running, want := range map[string]string{"v1.21.2": "v1.23.6", "v1.23.1": "v1.23.1"} {
		e := onTheWay(t, running)
		ob, _ := e.Observe(t.Context())
		targets, _, err := e.Targets(t.Context(), ob, release.NoDockershim)
		if err != nil {
			t.Fatal(err)
		}
		last := targets[len(targets)-1]
		if last.File.Spec.Kubernetes.Version != want || last.Artifacts.Versions.Kubernetes != want || last.Last || last.following != "" {
			t.Errorf("from %s, the plan ends at %s, followed by %q", running, last, last.following)
		}
	}
}

func TestKeepVersions(t *testing.T) {
	for running, want := range map[string]string{"v1.23.6": "v1.23.6", "v1.30.3": "v1.34.3", "": "v1.34.3"} {
		e, told := onTheWay(t, running), "v1.34.3"
		e.KeepVersions(func(file *spec.Cluster, _ goal.Artifacts) { told = file.Spec.Kubernetes.Version })
		if ob, err := e.Observe(t.Context()); err != nil || ob.Goal.Artifacts.Versions.Kubernetes != want || told != want {
			t.Errorf("at %q, the goal is %s: %v", running, told, err)
		}
		if ob, _ := e.ObserveForUpgrade(t.Context()); ob.Goal.File.Spec.Kubernetes.Version != "v1.34.3" {
			t.Errorf("at %q, the file's version is lost", running)
		}
	}
}
