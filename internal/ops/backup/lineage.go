package backup

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// Every recovery gives etcd a new cluster ID, but keeps the keys. So two etcd clusters can write valid backups to one location: an old
// control plane that came back after a restore, or a copy that was restored while the original kept running.

const (
	// clockSkew is how far the clocks of old and new hosts may differ.
	clockSkew = time.Minute
	// settled is how long the current etcd cluster must have outlived another before that is assumed to be the stale one.
	settled = 24 * time.Hour
)

// etcdCluster summarizes the verified archives that have one etcd cluster ID.
type etcdCluster struct {
	id          uint64
	first, last time.Time
	lastData    time.Time // of snapshots and segments, which only a cluster with quorum writes
	revision    int64     // the highest
	hosts       []string
	hasKeys     bool
}

func (e *etcdCluster) String() string {
	return fmt.Sprintf("%x, on %s: from %s to %s, up to revision %d", e.id, plain.Line(strings.Join(e.hosts, ", ")),
		history.FormatTime(e.first), history.FormatTime(e.last), e.revision)
}

// lineage says which etcd cluster's backups count. The zero value excludes nothing.
type lineage struct {
	all     []*etcdCluster // by their first archive
	current *etcdCluster
	chosen  bool // by the user
}

// lineageOf takes the etcd cluster with the chosen ID as the current one, or else the one that was restored last. quorate raises the
// revision with every recovery; a restore by other means may not, but begins after the old cluster has ended.
func lineageOf(entries []entry, chosen uint64) (l lineage) {
	for _, m := range entries {
		if !m.verified || m.EtcdClusterID == 0 {
			continue
		}
		e, known := lists.Find(l.all, func(e *etcdCluster) bool { return e.id == m.EtcdClusterID })
		if !known {
			e = &etcdCluster{id: m.EtcdClusterID, first: m.Time}
			l.all = append(l.all, e)
		}
		e.last, e.revision, e.hosts = m.Time, max(e.revision, m.Revision), lists.Add(e.hosts, m.Host)
		if m.Kind == archive.Keys {
			e.hasKeys = true
		} else {
			e.lastData = m.Time
		}
	}
	for _, e := range l.all {
		if e.id == chosen {
			return lineage{l.all, e, true}
		}
		if l.current == nil || e.revision > l.current.revision || !e.lastData.IsZero() && e.first.After(l.current.lastData) {
			l.current = e
		}
	}
	return l
}

// excludes reports whether another etcd cluster wrote an archive after the current one had begun. Earlier archives are its past.
func (l lineage) excludes(m archive.Manifest) bool {
	if len(l.all) < 2 || m.EtcdClusterID == l.current.id || !m.Time.After(l.current.first) {
		return false
	}
	return m.EtcdClusterID != 0 || l.current.hasKeys // keys lack the ID if their host has never reached etcd, or has an older quorate
}

// isCurrent reports whether an archive is labelled with the current etcd cluster, or may be from it.
func (l lineage) isCurrent(m archive.Manifest) bool {
	return len(l.all) < 2 || m.EtcdClusterID == l.current.id
}

// others are the etcd clusters that wrote backups after the current one had begun.
func (l lineage) others() []*etcdCluster {
	return lists.Where(l.all, func(e *etcdCluster) bool { return e != l.current && e.last.Sub(l.current.first) > clockSkew })
}

// ambiguous reports whether another etcd cluster was taking writes until about the end, so that only the user knows which is in use.
func (l lineage) ambiguous() bool {
	return !l.chosen && slices.ContainsFunc(l.others(), func(e *etcdCluster) bool {
		return e.lastData.Sub(l.current.first) > clockSkew && l.current.last.Sub(e.lastData) < settled
	})
}

func (l lineage) describe(all []*etcdCluster) string {
	return strings.Join(lists.Map(all, func(e *etcdCluster) string { return "  " + e.String() }), "\n")
}

// check refuses to go on with an etcd cluster that the user did not mean, or may not mean.
func (l lineage) check(c *Cluster, chosen uint64) error {
	switch {
	case chosen != 0 && !l.chosen:
		return RefusedError{strings.TrimSpace(fmt.Sprintf("%s holds no backup of %s from the etcd cluster %s\n%s", c.location.Store, c.Name,
			etcd.HexCluster(chosen), l.describe(l.all))), "check --etcd-cluster-id"}
	case l.ambiguous():
		return RefusedError{fmt.Sprintf("several etcd clusters wrote backups of %s at the same time:\n%s", c.Name,
			l.describe(append(l.others(), l.current))),
			fmt.Sprintf("if old control plane nodes came back after a restore, turn them off and pass --etcd-cluster-id %x, which was "+
				"restored last; if that was only a copy, pass the ID of the original", l.current.id)}
	}
	return nil
}

// warnings name the etcd clusters whose backups are not used.
func (l lineage) warnings() []string {
	others := l.others()
	if len(others) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("these etcd clusters also wrote backups after %x had begun; those are ignored, unless you pass "+
		"--etcd-cluster-id:\n%s", l.current.id, l.describe(others))}
}
