package cli

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/goal"
)

// way returns the versions of each step on the upgrade path, from those in the flags to the desired ones.
func (a *wanted) way(file *spec.Cluster, to artifact.Versions) (out []artifact.Versions, err error) {
	from := a.from
	if from.Etcd != "" && release.Series(from.Etcd) == "" {
		return nil, fmt.Errorf("--from-etcd: %q is not a version; expected the form %s", from.Etcd, to.Etcd)
	}
	if from.Kubernetes != "" {
		runs, err := artifact.Resolve(from.Kubernetes, nil)
		if err != nil {
			return nil, fmt.Errorf("--from: %w", err)
		}
		from.Etcd = cmp.Or(from.Etcd, runs.Etcd)
	}
	from.Kubernetes = cmp.Or(from.Kubernetes, to.Kubernetes)
	stops := release.Path(from, release.Target{Kubernetes: to.Kubernetes, Etcd: to.Etcd}, file.Spec.Upgrade.Through)
	if a.from.Kubernetes != "" { // for rollback, and for nodes that are behind
		stops = slices.Insert(stops, 0, release.Target{Kubernetes: from.Kubernetes, Etcd: stops[0].Etcd})
	}
	for _, stop := range stops {
		v, err := artifact.Resolve(stop.Kubernetes, file.At(stop).Spec.Artifacts.Versions)
		if err != nil {
			return nil, err
		}
		out = append(out, v)
	}
	if file.Spec.Emulated() == "" {
		return out, nil
	}
	held, err := goal.VersionsOf(file)
	return append(out, held, held.Next()), err
}
