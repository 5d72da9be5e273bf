package agent

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/lists"
)

const (
	// lastKey says in etcd who has saved the last snapshot, and when.
	lastKey = "/quorate/keep/snapshot"
	// yieldTime is how long that host leaves the next one to the others.
	yieldTime = 3 * time.Minute
	// uploadGrace is how long the others wait for that host to upload it, before they take one of their own.
	uploadGrace = 15 * time.Minute
	// mostInInterval keeps a history that has gap after gap from pushing out all of a host's older snapshots.
	mostInInterval = 4
)

// last describes a scheduled snapshot. Older timers write only Host and At.
type last struct {
	Host        string    `json:"host"`
	At          time.Time `json:"at"`
	EtcdCluster uint64    `json:"etcdClusterID,string,omitempty"`
	Revision    int64     `json:"revision,omitempty"`
	Target      string    `json:"target,omitempty"` // see Config.target
	Uploaded    bool      `json:"uploaded,omitempty"`
}

// over says that a host is to save the next snapshot. A time far ahead is a wrong clock's.
func (l last) over(every time.Duration, host string, members int, now time.Time) bool {
	if l.Host == host && members > 1 {
		every += yieldTime
	}
	return now.Sub(l.At).Abs() >= every
}

// snapshotDue reports whether this host is to save a snapshot now.
func (r *round) snapshotDue(ctx context.Context, c *etcd.Client, members int) (bool, error) {
	var l last
	etcdCluster, err := getJSON(ctx, c, lastKey, &l)
	if err != nil {
		return false, err
	}
	// Two hosts whose clocks disagree would else take turns without end, and push out all older ones.
	mine, _ := r.saved() // shelve tells
	fresh := len(mine) > 0 && r.now.Sub(mine[0].At).Abs() < r.every()/2
	return !fresh && l.over(r.every(), r.Host, members, r.now) || r.lacksBase(l, etcdCluster, r.historyStart(etcdCluster)), nil
}

// historyStart is the revision from which this host has etcd's history without a gap; 0 if it has none.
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

// lacksBase reports whether backups or history need a snapshot before the next scheduled one: after a recovery, for a new location
// or new recipients, or if the last one is not uploaded, has left with its host, or is older than the history.
func (r *round) lacksBase(l last, etcdCluster uint64, historyStart int64) bool {
	if r.Keep.Backup == nil && r.Keep.History == nil {
		return false
	}
	current := func(l last) bool { return l.EtcdCluster == etcdCluster && l.Target == r.target() }
	own := lists.Where(r.uploads.Snapshots, func(s queued) bool {
		return current(s.Mark) && r.now.Sub(s.Mark.At).Abs() < r.every() && exists(s.Path)
	})
	if len(own) >= mostInInterval || len(own) > 0 && own[len(own)-1].Mark.Revision >= historyStart {
		return false
	}
	stuck := r.Keep.Backup != nil && !l.Uploaded && r.now.Sub(l.At) > uploadGrace
	gone := !slices.Contains(r.Members, l.Host) || l.Host == r.Host && len(own) == 0
	return !current(l) || stuck || gone || l.Revision < historyStart
}

// getJSON leaves v as it is if the key is missing or malformed. It returns etcd's cluster ID.
func getJSON(ctx context.Context, c *etcd.Client, key string, v any) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, askTime)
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
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	text, err := json.Marshal(v)
	if err == nil {
		_, err = c.Etcd.Put(ctx, key, string(text))
	}
	return err
}
