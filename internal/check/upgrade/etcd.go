package upgrade

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/finding"
)

// members checks that etcd has no alarms or learners, and that its voters hold the same data at one revision.
func (l *checker) members(ctx context.Context) {
	var voters []model.HostID
	revision := int64(math.MaxInt64)
	for _, id := range slices.Sorted(maps.Keys(l.ob.Etcd.Status)) {
		is := l.ob.Etcd.Status[id]
		if len(is.Alarms) > 0 {
			l.note(finding.Error, "etcd", "see `quorate etcd alarm list`", "etcd has raised an alarm")
		}
		if is.Learner {
			l.note(finding.Warning, "etcd", "first apply with the version that is currently running", "the etcd member on %s is a learner", id)
		} else {
			voters, revision = append(voters, id), min(revision, is.Revision)
		}
	}
	if l.ob.Have.Origins.EtcdUnmanaged() {
		l.note(finding.Warning, "etcd", "take a snapshot of the external etcd first",
			"etcd is unmanaged: quorate neither backs it up nor upgrades it")
	} else if len(voters) > 1 {
		l.hashes(ctx, voters, revision)
	}
}

// hashes compares the voters' data at a revision.
func (l *checker) hashes(ctx context.Context, voters []model.HostID, revision int64) {
	hashes, errs := make([]etcd.Hash, len(voters)), make([]error, len(voters))
	// One at a time, because a member applies no writes while it hashes. A compaction in between makes the hashes incomparable.
	for range 2 {
		for i, id := range voters {
			hashes[i], errs[i] = l.Hash(ctx, id, revision)
		}
		if errors.Join(errs...) != nil || !slices.ContainsFunc(hashes, func(h etcd.Hash) bool { return h.Compacted != hashes[0].Compacted }) {
			break
		}
	}
	for i, h := range hashes {
		l.warnIfFailed("etcd", errs[i])
		for j, other := range hashes[:i] {
			canCompare := errs[i] == nil && errs[j] == nil && h.Compacted == other.Compacted &&
				l.ob.Etcd.Status[voters[i]].Version == l.ob.Etcd.Status[voters[j]].Version
			if canCompare && h.Sum != other.Sum {
				l.note(finding.Error, "etcd", "save a snapshot, then replace the host that differs from the others",
					"the etcd members on %s and %s hold different data at revision %d", voters[j], voters[i], revision)
			}
		}
	}
}

// etcdVersions returns the members' versions in ascending order, or none if the upgrade leaves etcd to its owner. An adopted unit may
// follow the target version although it does not follow the file's.
func (l *checker) etcdVersions() []string {
	all := l.ob.Versions(model.Etcd)
	if len(all) == 0 && l.ob.Have.Origins.Cloned(model.Etcd) && l.ob.Goal.File.Spec.VersionOverrides(l.To)["etcd"] != "" {
		for _, is := range l.ob.Etcd.Status {
			all = append(all, is.Version)
		}
		slices.SortFunc(all, release.Compare)
	}
	return all
}
