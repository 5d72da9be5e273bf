package fetch

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/reconcile/goal"
)

// upgradePath returns the versions of each step on the upgrade path, from the running ones to the desired ones.
func (s Selection) upgradePath(to artifact.Versions) (out []artifact.Versions, err error) {
	from := s.From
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
	stops := release.Path(from, release.Target{Kubernetes: to.Kubernetes, Etcd: to.Etcd}, s.File.Spec.Through())
	if s.From.Kubernetes != "" { // for rollback, and for nodes that are behind
		stops = slices.Insert(stops, 0, release.Target{Kubernetes: from.Kubernetes, Etcd: stops[0].Etcd})
	}
	for _, stop := range stops {
		v, err := artifact.Resolve(stop.Kubernetes, s.File.At(stop).Spec.Artifacts.Versions)
		if err != nil {
			return nil, err
		}
		out = append(out, v)
	}
	if s.File.Spec.Emulated() == "" {
		return out, nil
	}
	held, err := goal.VersionsOf(s.File)
	return append(out, held, held.Next()), err
}
