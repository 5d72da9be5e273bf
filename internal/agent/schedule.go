package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

const (
	// lastKey is the etcd key that records which host saved the last snapshot, and when.
	lastKey = "/quorate/keep/snapshot"
	// yieldTime is how much longer that host waits, so that another host takes the next snapshot.
	yieldTime = 3 * time.Minute
	// uploadGrace is how long the other hosts wait for that host to upload its snapshot before they take their own.
	uploadGrace = 15 * time.Minute
	// mostInInterval limits the snapshots per interval, so that repeated gaps in the history do not evict all of a host's older
	// snapshots.
	mostInInterval = 4
)

// last describes a scheduled snapshot. Older timers write only Host and At.
type last struct {
	Host        string    `json:"host"`
	At          time.Time `json:"at"`
	EtcdCluster uint64    `json:"etcdClusterID,string,omitempty"`
	Revision    int64     `json:"revision,omitempty"`
	Target      string    `json:"target,omitempty"` // see Config.target
	Setup       string    `json:"setup,omitempty"`  // see round.setup
	Uploaded    bool      `json:"uploaded,omitempty"`
}

// over reports whether a host should save the next snapshot. A time far in the future comes from a wrong clock, and counts as overdue.
func (l last) over(every time.Duration, host string, members int, now time.Time) bool {
	if l.Host == host && members > 1 {
		every += yieldTime
	}
	return now.Sub(l.At).Abs() >= every
}

// snapshotDue reports whether this host should save a snapshot now.
func (r *round) snapshotDue(ctx context.Context, c *etcd.Client, members int) (bool, error) {
	var l last
	etcdCluster, err := getJSON(ctx, c, lastKey, &l)
	if err != nil {
		return false, err
	}
	// Without this check, two hosts with skewed clocks would take turns endlessly and evict all older snapshots.
	mine, _ := r.saved() // shelve reports the error
	fresh := len(mine) > 0 && r.now.Sub(mine[0].At).Abs() < r.every()/2
	return r.forced || !fresh && l.over(r.every(), r.Host, members, r.now) || r.lacksBase(l, etcdCluster, r.historyStart(etcdCluster)), nil
}

// historyStart returns the revision from which this host has etcd's history without gaps, or 0 if it has none.
func (r *round) historyStart(etcdCluster uint64) int64 {
	if r.Keep.History == nil {
		return 0
	}
	newest, ok, _ := history.Newest(r.at.Own.Keep.History) // the recorder reports a directory that cannot be read
	if !ok || !strings.HasPrefix(newest.Timeline, etcd.HexCluster(etcdCluster)) {
		return 0
	}
	return newest.First
}

// setup returns a digest of what outdates a backup when it changes: the Kubernetes version, etcd's hosts and addresses, and the storage
// behind a backup directory.
func (r *round) setup() string {
	if r.Keep.Backup == nil {
		return ""
	}
	return host.Sum(fmt.Appendln(nil, r.Kubernetes, r.Peers, r.uploads.Storage.ID))[:16]
}

// lacksBase reports whether backups or history need a snapshot before the next scheduled one: after a recovery, for a new location, new
// recipients or another setup, or if the last one was not uploaded, is gone with its host, or predates the history.
func (r *round) lacksBase(l last, etcdCluster uint64, historyStart int64) bool {
	if r.Keep.Backup == nil && r.Keep.History == nil {
		return false
	}
	current := func(l last) bool { return l.EtcdCluster == etcdCluster && l.Target == r.target() }
	own := lists.Where(r.uploads.Snapshots, func(s queued) bool {
		return current(s.Mark) && r.now.Sub(s.Mark.At).Abs() < r.every() && exists(s.Path)
	})
	suffices := func(l last) bool { return l.Revision >= historyStart && l.Setup == r.setup() }
	deleted := l.Host == r.Host && !l.Uploaded && !slices.ContainsFunc(own, func(s queued) bool { return s.Mark.At.Equal(l.At) })
	if len(own) >= mostInInterval || !deleted && len(own) > 0 && suffices(own[len(own)-1].Mark) {
		return false
	}
	stuck := r.Keep.Backup != nil && !l.Uploaded && r.now.Sub(l.At) > uploadGrace
	gone := !slices.Contains(r.Members, l.Host) || l.Host == r.Host && len(own) == 0
	return !current(l) || stuck || gone || deleted || !suffices(l)
}

// getJSON leaves v as it is if the key is missing or malformed. It returns etcd's cluster ID.
func getJSON(ctx context.Context, c *etcd.Client, key string, v any) (uint64, error) {
	ctx, cancel := limits.With(ctx, limits.Query)
	defer cancel()
	got, err := c.Etcd.Get(ctx, key)
	if err != nil {
		return 0, err
	}
	if len(got.Kvs) > 0 {
		_ = json.Unmarshal(got.Kvs[0].Value, v)
	}
	return got.Header.ClusterId, nil
}

func putJSON(ctx context.Context, c *etcd.Client, key string, v any) error {
	ctx, cancel := limits.With(ctx, limits.Query)
	defer cancel()
	text, err := json.Marshal(v)
	if err == nil {
		_, err = c.Etcd.Put(ctx, key, string(text))
	}
	return err
}
