package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/disk"
	"quorate.dev/quorate/internal/util/lists"
)

const stamp = "20060102T150405Z"

// oldBackupTasks is the wording that older timers have stored on hosts. It must not follow changes to the current messages.
var oldBackupTasks = []string{"read the cluster's keys", "save a snapshot", "verify the snapshot", "upload"}

// BackupFailures returns the problems that prevented a snapshot from being saved, verified or uploaded.
func (r Report) BackupFailures() []string {
	if r.BackupProblems != nil {
		return r.BackupProblems
	}

	return lists.Where(r.Problems, func(p string) bool {
		return slices.ContainsFunc(oldBackupTasks, func(task string) bool {
			return strings.HasPrefix(p, "could not "+task)
		})
	})
}

func (r *round) folder() string       { return cmp.Or(r.Keep.Snapshots.Folder, r.at.Own.Snapshots) }
func (r *round) prefix() string       { return "keep-" + r.Cluster + "-" }
func (r *round) every() time.Duration { return time.Duration(r.Keep.Snapshots.EveryHours) * time.Hour }

// snapshot saves a snapshot if one is due.
func (r *round) snapshot(ctx context.Context, c *etcd.Client, members []etcd.Member) error {
	if is, err := r.snapshotDue(ctx, c, len(members)); !r.try("check whether a snapshot is due", err) || !is {
		return nil
	}
	take := func(ctx context.Context) error {
		if is, err := r.snapshotDue(ctx, c, len(members)); !is {
			return err
		}
		s, st, err := r.save(ctx, c)
		if err != nil {
			return err
		}
		mark := last{Host: r.Host, At: r.now, EtcdCluster: st.ClusterID, Revision: s.Revision, Target: r.target(), Setup: r.setup()}
		return errors.Join(r.enqueue(s.Path, mark, st, members), putJSON(ctx, c, lastKey, mark))
	}
	if r.forced {
		return whileBusy(ctx, func() error { return r.inTurn(ctx, c, take) })
	}
	return r.inTurn(ctx, c, take)
}

func (r *round) save(ctx context.Context, c *etcd.Client) (s etcd.Snapshot, st etcd.Status, err error) {
	if err := os.MkdirAll(r.folder(), 0o700); err != nil {
		return s, st, err
	}
	// No other host of this cluster is saving now, so partial files are those of killed runs.
	partial, _ := filepath.Glob(filepath.Join(r.folder(), "."+r.prefix()+"????????T??????Z.db.partial-*"))
	for _, path := range append(partial, filepath.Join(r.folder(), "."+r.prefix()+r.Host+".part")) { // the name in earlier releases
		_ = os.Remove(path)
	}
	if st, err = c.Status(ctx); err != nil {
		return s, st, err
	}
	space, err := disk.Local(r.folder())
	if err != nil {
		return s, st, err
	}
	if err := space.Require(st.DBSize + etcd.SpareDisk); err != nil {
		return s, st, fmt.Errorf("%w; free up space, or choose another directory", err)
	}
	s, err = c.SaveFile(ctx, filepath.Join(r.folder(), r.prefix()+r.now.UTC().Format(stamp)+".db"))
	if err == nil {
		r.did("saved the snapshot %s (%.1f MiB)", s.Path, float64(s.Size)/(1<<20))
	}
	return s, st, err
}

// saved returns this cluster's snapshots in the directory, newest first. It ignores any that a wrong clock has dated in the future.
func (r *round) saved() (all []Snapshot, err error) {
	files, err := os.ReadDir(r.folder())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, f := range slices.Backward(files) {
		rest, ours := strings.CutPrefix(f.Name(), r.prefix())
		if at, err := time.Parse(stamp+".db", rest); ours && err == nil && at.Sub(r.now) < time.Hour {
			all = append(all, Snapshot{filepath.Join(r.folder(), f.Name()), at})
		}
	}
	return all, err
}

// watchClock notes a step of the clock. The age limit starts over then, so that a wrong clock does not expire all snapshots at once.
func (r *round) watchClock() {
	if !r.report.At.IsZero() && r.now.Sub(r.report.At).Abs() > 24*time.Hour {
		r.report.Resumed = r.now.UTC().Truncate(time.Second)
	}
}

// shelve deletes the snapshots that exceed the count or age limit, and uploads the newest to S3 if that is configured.
func (r *round) shelve(ctx context.Context) error {
	of := r.Keep.Snapshots
	all, err := r.saved()
	r.report.Snapshot = Snapshot{}
	old := func(t time.Time) bool { return t.AddDate(0, 0, of.Days).Before(r.now) }
	for i, s := range all {
		if i == 0 {
			r.report.Snapshot = s
		} else if (i >= of.Count || old(s.At) && old(r.report.Resumed)) && r.try("delete an old snapshot", os.Remove(s.Path)) {
			r.did("deleted the old snapshot %s", s.Path)
		}
	}
	r.metrics.set(snapshotEvery, int64(r.every().Seconds()))
	r.metrics.set(snapshotAt, max(0, r.report.Snapshot.At.Unix()), "place", "folder")
	if of.S3 != nil {
		if len(all) > 0 {
			next := r.nextCopy(all)
			r.tryBackup("upload "+next.Path, r.send(ctx, next))
		}
		r.metrics.set(snapshotAt, max(0, r.report.Sent.At.Unix()), "place", "s3")
	}
	return err
}
