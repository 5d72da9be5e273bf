package engine

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/upgrade"
)

// Target is one leg of an upgrade: the control plane reaches its versions before the next leg starts. The
// next target is derived from the running versions, so an interrupted run resumes.
type Target struct {
	release.Target
	Last      bool   // it has the versions of the file
	held      bool   // the upgrade was planned to stop here
	following string // the next target's version of Kubernetes
	File      *spec.Cluster
	Artifacts goal.Artifacts
	Plan      plan.Plan
}

// aim makes a target the goal of all further observations and steps.
func (e *Engine) aim(s Target) {
	s.Artifacts.Following = s.following
	e.observer.SetGoal(s.File, s.Artifacts)
	e.underWay = !s.Last
}

// Targets plans the upgrade path from the observed versions to the file's, and aims the engine at the first
// target, for which it returns the observation. Usually there is only one. The list stops at a target that
// cannot be completed, and before the given minor version unless that is 0.
func (e *Engine) Targets(ctx context.Context, ob *observe.Observation,
	before release.Since) (stops []Target, first *observe.Observation, err error) {
	last := Target{File: ob.Goal.File, Artifacts: ob.Goal.Artifacts}
	upgradePath := upgradePath(ob)
	if before != 0 {
		upgradePath = pathBefore(ob, before)
	}
	for i, at := range upgradePath {
		s, ends := last, i == len(upgradePath)-1
		if !ends { // otherwise, no kubelet may skip this version
			s.following = upgradePath[i+1].Kubernetes
		}
		if s.Target, s.Last, s.held = at, ends && before == 0, ends && before != 0; !s.Last {
			s.File = last.File.At(at)
			s.Artifacts.AMD64.ProxyModes, s.Artifacts.ARM64.ProxyModes = nil, nil // they are those of the last version
			if s.Artifacts.Versions, err = artifact.Resolve(at.Kubernetes, s.File.Spec.Artifacts.Versions); err != nil {
				return nil, nil, err
			}
		}
		s.Kubernetes = s.Artifacts.Versions.Of(model.APIServer.String())
		if len(ob.Versions(model.Etcd)) == 0 { // quorate does not manage etcd's version
			s.Etcd = ""
		}
		if e.aim(s); len(upgradePath) > 1 {
			ob, err = e.eyes.QueryServers(ctx)
		} else if s.held { // the hosts were probed for the files of another version
			ob, err = e.eyes.Observe(ctx)
		}
		if err != nil {
			return nil, nil, err
		}
		have := ob.Have
		if len(stops) == 0 {
			first = ob
		} else {
			have = upgrade.Behind(stops[len(stops)-1].Plan.Last(), ob.Goal.Want)
		}
		s.Plan = plan.Make(have, ob.Goal.Want, e.rules)
		s.Plan.Blocked = append(s.Plan.Blocked, e.unable(ctx, ob, s.Plan)...)
		if !s.Plan.Empty() || ends {
			stops = append(stops, s)
		}
		if len(s.Plan.Blocked)+len(s.Plan.Deferred) > 0 {
			break
		}
	}
	e.aim(stops[0])
	return stops, first, nil
}

// ApplyTargets applies the targets in order. Before each but the first, check may block its plan.
func (e *Engine) ApplyTargets(ctx context.Context, stops []Target, check func(*observe.Observation, *plan.Plan)) error {
	for i, s := range stops {
		if e.aim(s); len(stops) > 1 {
			e.tell(Event{Kind: Note, Text: fmt.Sprintf("upgrade %d of %d: %s", i+1, len(stops), s)})
		}
		if i > 0 {
			ob, err := e.Observe(ctx)
			if err != nil {
				return err
			}
			if check(ob, &s.Plan); len(s.Plan.Blocked) > 0 {
				return BlockedError{s.Plan}
			}
		}
		if err := e.Apply(ctx, s.Plan); err != nil {
			return err
		}
	}
	if last := stops[len(stops)-1]; !last.Last && !last.held {
		return fmt.Errorf("the cluster is now at %s, where the plan ended; apply again to continue to the versions in the file", last)
	}
	return nil
}

// upgradePath returns the upgrade path. It starts with the API servers' current version if some component is still on an older minor
// version.
func upgradePath(ob *observe.Observation) []release.Target {
	from, to := Running(ob), ob.Goal.Artifacts.Versions
	upgradePath := release.Path(from, release.Target{Kubernetes: to.Kubernetes, Etcd: to.Etcd}, ob.Goal.File.Spec.Through())
	at := release.Minor(from.Kubernetes)
	if to.Ahead != "" && at > 0 && at < release.Minor(to.Kubernetes) { // reach the emulated version first
		upgradePath = append(upgradePath, upgradePath[len(upgradePath)-1])
	}
	if at >= release.Minor(to.Kubernetes) || release.Set(from.Kubernetes) == nil || release.Binary(from.Kubernetes) != from.Kubernetes {
		return upgradePath
	}
	for _, h := range ob.Have.Hosts {
		for _, v := range []model.Component{model.APIServer, model.ControllerManager, model.Scheduler, model.Kubelet, model.KubeProxy} {
			if is := release.Minor(h.Components[v].Version); is > 0 && is < at && h.LeftOut == "" {
				return slices.Insert(upgradePath, 0, release.Target{Kubernetes: from.Kubernetes, Etcd: upgradePath[0].Etcd})
			}
		}
	}
	return upgradePath
}

// CombinedPlan combines the plans of all targets into one, for approval.
func CombinedPlan(stops []Target) plan.Plan {
	last := stops[len(stops)-1]
	p := last.Plan
	if !last.Last && !last.held {
		p.Notes = []string{fmt.Sprintf("this plan ends at the intermediate version %s; the upgrade to the versions in the file continues once "+
			"that is complete", last)}
	}
	p.Have, p.Stages = stops[0].Plan.Have, nil
	for _, s := range stops {
		for _, st := range s.Plan.Stages {
			if len(stops) > 1 {
				st.Stop = s.String()
			}
			p.Stages = append(p.Stages, st)
		}
	}
	return p
}
