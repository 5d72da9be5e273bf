package agent

import (
	"context"
	"strconv"
	"time"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/wait"
)

const (
	// uploadedKey is the etcd key that records which revisions the backup location has.
	uploadedKey = "/quorate/keep/history"
	// takeoverTime is how long after the end of a segment a host waits for another host to upload the same revisions.
	takeoverTime = segmentTime + 5*time.Second
	// segmentUploadTime bounds one attempt, so that a location that stops responding is reported.
	segmentUploadTime = 90 * time.Second
)

// uploadedRange is a range of revisions that the location has. Every member records all revisions, but only Host uploads them for as long
// as it keeps up. Hosts may overwrite each other's range: each is accurate, and duplicate uploads are harmless.
type uploadedRange struct {
	Host     string `json:"host"`
	Target   string `json:"target"`
	Timeline string `json:"timeline"`
	First    int64  `json:"first"`
	Last     int64  `json:"last"`
}

func (u uploadedRange) comparable(other uploadedRange) bool {
	return u.Target == other.Target && u.Timeline == other.Timeline
}

func (u uploadedRange) covers(other uploadedRange) bool {
	return u.comparable(other) && u.First <= other.First && other.Last <= u.Last
}

// with returns the range after other was uploaded too. If there is a gap between the two, it returns the later one.
func (u uploadedRange) with(other uploadedRange) uploadedRange {
	if !u.comparable(other) {
		return other
	}
	if other.Last > u.Last {
		u, other = other, u
	}
	if other.Last+1 >= u.First {
		u.First = min(u.First, other.First)
	}
	return u
}

// segmentUploader uploads history segments. It is not safe for concurrent use.
type segmentUploader struct {
	at       layout.Layout
	takeover time.Duration
	client   *etcd.Client
}

// upload returns nil once the location has the segment's revisions, from this host or another.
func (u *segmentUploader) upload(ctx context.Context, s history.Segment) error {
	r, err := load(u.at, time.Now(), nil) // apply changes the location without a restart
	if err != nil || r.Keep.Backup == nil {
		return err
	}
	etcdCluster, err := strconv.ParseUint(s.Cluster(), 16, 64)
	if err != nil {
		return err
	}
	r.readUploads()
	own := uploadedRange{r.Host, r.target() + r.uploads.Storage.ID, s.Timeline, s.First, s.Last}
	has, current := u.read(ctx, etcdCluster)
	until := time.Now().Add(min(u.takeover, time.Until(s.To.Add(u.takeover))))
	for current && has.comparable(own) && has.Host != r.Host && !has.covers(own) && time.Now().Before(until) {
		if !wait.Sleep(ctx, u.takeover/10) {
			return ctx.Err()
		}
		has, current = u.read(ctx, etcdCluster)
	}
	if current && has.covers(own) {
		return nil
	}
	if err := s.Verify(ctx); err != nil {
		return err
	}
	content, err := s.Open(ctx)
	if err != nil {
		return err
	}
	defer content.Close()
	attempt, cancel := limits.With(ctx, segmentUploadTime)
	defer cancel()
	if _, err := r.upload(attempt, archive.Manifest{Kind: archive.Segment, EtcdClusterID: etcdCluster, Timeline: s.Timeline,
		FirstRevision: s.First, Revision: s.Last, FirstTime: s.From, Time: s.To}, content, nil); err != nil || !current {
		return err
	}
	if has, current = u.read(ctx, etcdCluster); current {
		_ = putJSON(ctx, u.client, uploadedKey, has.with(own)) // without it, the other hosts upload the same revisions
	}
	return nil
}

// read returns the range recorded in etcd. It reports false if etcd could not be queried or its cluster ID has changed.
func (u *segmentUploader) read(ctx context.Context, etcdCluster uint64) (has uploadedRange, current bool) {
	ctx, cancel := limits.With(ctx, limits.Query)
	defer cancel()
	if u.client == nil {
		var err error
		if u.client, err = connectOwn(ctx, u.at); err != nil {
			return has, false
		}
	}
	id, err := getJSON(ctx, u.client, uploadedKey, &has)
	if err != nil {
		u.disconnect()
	}
	return has, err == nil && id == etcdCluster
}

func (u *segmentUploader) disconnect() {
	if u.client != nil {
		u.client.Close()
		u.client = nil
	}
}
