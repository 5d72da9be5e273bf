package apply

import (
	"context"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/check/doctor"
	"quorate.dev/quorate/internal/check/preflight"
	"quorate.dev/quorate/internal/check/upgrade"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/fetch"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/observe"
)

// targets plans the upgrade path. If doctor knows that a step on a worker would fail, it plans again without that worker, because a
// problem on a worker must not block the other hosts.
func (c *Change) targets(ctx context.Context, ob *observe.Observation) ([]engine.Target, *observe.Observation, error) {
	targets, first, err := c.op.Engine.Targets(ctx, ob, c.before)
	if err != nil {
		return nil, nil, err
	}
	p := engine.CombinedPlan(targets)
	c.faults = doctor.Examine(ctx, first, c.op.Hosts, p)
	workers := map[model.HostID]string{}
	for _, r := range c.faults.Refusals(p, c.op.IgnoreHostChecks) {
		if id := r.Step.Host; !p.Have.IsCritical(id) && workers[id] == "" {
			workers[id] = r.Err.Error()
		}
	}
	if len(workers) == 0 {
		return targets, first, nil
	}
	c.op.Engine.LeaveOut(ob, workers)
	return c.op.Engine.Targets(ctx, ob, c.before)
}

// Preflight prepares the preflight checks for the observed hosts.
func (o Operation) Preflight(ob *observe.Observation) preflight.Cluster {
	c := preflight.Cluster{Seen: ob, Hosts: o.Hosts}
	if store, err := artifact.OpenStore(""); err == nil {
		c.ImageNFT, _ = store.NFTOf(ob.Goal.Base.ImageKubeProxy) // an unreadable image is not a finding
	}
	return c
}

// CheckUpgrade runs the pre-upgrade checks for the given target versions.
func (o Operation) CheckUpgrade(ctx context.Context, ob *observe.Observation, v artifact.Versions) upgrade.Report {
	to := release.Target{Kubernetes: v.Next().Kubernetes, Etcd: v.Etcd}
	return upgrade.Run(ctx, ob, to, o.sources(ob))
}

func (o Operation) sources(ob *observe.Observation) upgrade.Sources {
	return upgrade.Sources{
		ProxyImage: func(ctx context.Context, of release.Target) model.UnusableImage {
			return fetch.Fetcher{File: ob.Goal.File.At(of)}.UnusableProxyImage(ctx)
		},
		DryRunEviction: func(ctx context.Context, on model.HostID, p kubeapi.Pod) (kubeapi.Refusal, error) {
			c, err := o.Engine.APIOn(ctx, ob, on)
			if err != nil {
				return kubeapi.Refusal{}, err
			}
			return c.DryRunEviction(ctx, p)
		},
		Get: func(ctx context.Context, on model.HostID, path string, params map[string]string) ([]byte, error) {
			c, err := o.Engine.APIOn(ctx, ob, on)
			if err != nil {
				return nil, err
			}
			return c.Raw(ctx, path, params)
		},
		Hash: func(ctx context.Context, of model.HostID, revision int64) (etcd.Hash, error) {
			c, err := o.Engine.EtcdOn(ctx, ob, of)
			if err != nil {
				return etcd.Hash{}, err
			}
			return c.Hash(ctx, revision)
		},
		On: func(id model.HostID) host.Host { return o.Hosts[id] }, Place: o.Place}
}

// Advise is like CheckUpgrade. If the version was not chosen on the command line, is no upgrade and is no longer maintained, the report has
// the route to the oldest maintained one. For a recent cluster, that does not affect the findings.
func (o Operation) Advise(ctx context.Context, ob *observe.Observation, v artifact.Versions, chosen bool) (upgrade.Report, error) {
	running, maintained := engine.Running(ob).Kubernetes, release.OldestMaintained()
	if chosen || release.Compare(v.Kubernetes, running) > 0 || release.Minor(running) >= release.Minor(maintained) {
		return o.CheckUpgrade(ctx, ob, v), nil
	}
	to, err := artifact.Resolve(maintained, ob.Goal.File.Spec.VersionOverrides(maintained))
	if err != nil {
		return upgrade.Report{}, err
	}
	route := upgrade.Explain(ctx, ob, release.Target{Kubernetes: to.Kubernetes, Etcd: to.Etcd}, o.sources(ob))
	if release.Recent.In(running) {
		return o.CheckUpgrade(ctx, ob, v).WithRouteOf(route), nil
	}
	return route, nil
}
