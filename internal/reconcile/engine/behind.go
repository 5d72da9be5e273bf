package engine

import (
	"cmp"
	"context"
	"slices"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
)

// Running returns the newest versions of the API servers and of etcd. Each is "" if it is unknown, or not quorate's to choose.
func Running(ob *observe.Observation) release.Target {
	newest := func(v model.Component) string { return slices.MaxFunc(append(ob.Versions(v), ""), release.Compare) }
	return release.Target{Kubernetes: newest(model.APIServer), Etcd: newest(model.Etcd)}
}

// Behind reports whether the cluster may stay at an older minor version than the file's, because its upgrade can stop on the way.
func Behind(ob *observe.Observation) bool {
	return release.MayStop(Running(ob).Kubernetes, ob.Goal.Artifacts.Versions.Kubernetes)
}

// current returns the target that keeps a cluster at its running versions.
func current(ob *observe.Observation) release.Target {
	at := Running(ob)
	at.Etcd = cmp.Or(at.Etcd, ob.Goal.File.Spec.VersionOverrides(at.Kubernetes)["etcd"], release.Set(at.Kubernetes)["etcd"])
	return at
}

// KeepVersions makes the running versions the goal if the next observation finds the cluster Behind, so that an operation such as a
// restore neither upgrades it nor mistakes its version. In that case, changed receives the new goal.
func (e *Engine) KeepVersions(changed func(*spec.Cluster, goal.Artifacts)) { e.keep = changed }

// keepVersions carries out KeepVersions, and returns the observation for the resulting goal.
func (e *Engine) keepVersions(ctx context.Context, ob *observe.Observation) (_ *observe.Observation, err error) {
	changed := e.keep
	if e.keep = nil; !Behind(ob) {
		return ob, nil
	}
	file, arts := e.observer.File.At(current(ob)), e.observer.Artifacts
	if arts.Versions, err = goal.VersionsOf(file); err != nil {
		return nil, err
	}
	e.written = &Target{File: e.observer.File, Artifacts: e.observer.Artifacts, Last: true}
	e.observer.SetGoal(file, arts)
	changed(file, arts)
	return e.eyes.Observe(ctx)
}

// KeepsVersions reports whether KeepVersions has changed the goal.
func (e *Engine) KeepsVersions() bool { return e.written != nil }

// ObserveForUpgrade cancels KeepVersions, and observes all hosts against the versions in the file.
func (e *Engine) ObserveForUpgrade(ctx context.Context) (*observe.Observation, error) {
	if e.written != nil {
		e.aim(*e.written)
	}
	e.keep, e.written = nil, nil
	return e.Observe(ctx)
}

// Resumes reports whether some component has yet to reach the minor version of the newest API server, in a cluster that is Behind.
func Resumes(ob *observe.Observation) bool {
	return upgradePath(ob)[0].Kubernetes == Running(ob).Kubernetes
}

// pathBefore returns the part of the upgrade path before a minor version. If that is the next one, the cluster keeps its versions.
func pathBefore(ob *observe.Observation, minor release.Since) []release.Target {
	path := slices.DeleteFunc(upgradePath(ob), func(t release.Target) bool { return minor.In(t.Kubernetes) })
	if at := current(ob); len(path) == 0 || path[len(path)-1].Kubernetes == at.Kubernetes {
		return []release.Target{at}
	}
	return path
}
