package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/s3"
	"quorate.dev/quorate/internal/util/disk"
	"quorate.dev/quorate/internal/util/lists"
)

const (
	// lastKey says in etcd who has saved the last snapshot, and when.
	lastKey = "/quorate/keep/snapshot"
	// yieldTime is how long that host leaves the next one to the others.
	yieldTime = 3 * time.Minute
	sendTime  = 10 * time.Minute
	stamp     = "20060102T150405Z"
)

// The tasks whose failure means that there is no new backup.
const saving, uploading = "save a snapshot", "upload"

// BackupFailures are the problems that kept a snapshot from being saved or uploaded.
func (r Report) BackupFailures() []string {
	return lists.Where(r.Problems, func(p string) bool {
		return strings.HasPrefix(p, "could not "+saving) || strings.HasPrefix(p, "could not "+uploading)
	})
}

type last struct {
	Host string    `json:"host"`
	At   time.Time `json:"at"`
}

// over says that a host is to save the next snapshot. A time far ahead is a wrong clock's.
func (l last) over(every time.Duration, host string, members int, now time.Time) bool {
	if l.Host == host && members > 1 {
		every += yieldTime
	}
	return now.Sub(l.At).Abs() >= every
}

func (r *round) folder() string       { return cmp.Or(r.Keep.Snapshots.Folder, r.at.Own.Snapshots) }
func (r *round) prefix() string       { return "keep-" + r.Cluster + "-" }
func (r *round) every() time.Duration { return time.Duration(r.Keep.Snapshots.EveryHours) * time.Hour }

// snapshot saves one if the cluster's last is old enough.
func (r *round) snapshot(ctx context.Context, c *etcd.Client, members int) error {
	over := func() (bool, error) {
		ctx, cancel := context.WithTimeout(ctx, askTime)
		defer cancel()
		got, err := c.Etcd.Get(ctx, lastKey)
		var l last
		if err == nil && len(got.Kvs) > 0 {
			_ = json.Unmarshal(got.Kvs[0].Value, &l) // else there was none
		}
		// Two hosts whose clocks disagree would else take turns without end, and push out all older ones.
		mine, _ := r.saved() // shelve tells
		fresh := len(mine) > 0 && r.now.Sub(mine[0].At).Abs() < r.every()/2
		return err == nil && !fresh && l.over(r.every(), r.Host, members, r.now), err
	}
	if is, err := over(); !r.try("check whether a snapshot is due", err) || !is {
		return nil
	}
	return r.inTurn(ctx, c, func(ctx context.Context) error {
		if is, err := over(); !is {
			return err
		}
		if err := r.save(ctx, c); err != nil {
			return err
		}
		text, err := json.Marshal(last{r.Host, r.now})
		if err == nil {
			_, err = c.Etcd.Put(ctx, lastKey, string(text))
		}
		return err
	})
}

func (r *round) save(ctx context.Context, c *etcd.Client) error {
	if err := os.MkdirAll(r.folder(), 0o700); err != nil {
		return err
	}
	// No other host of this cluster is saving now, so partial files are those of killed runs.
	partial, _ := filepath.Glob(filepath.Join(r.folder(), "."+r.prefix()+"????????T??????Z.db.partial-*"))
	for _, path := range append(partial, filepath.Join(r.folder(), "."+r.prefix()+r.Host+".part")) { // as earlier releases named it
		_ = os.Remove(path)
	}
	st, err := c.Status(ctx)
	if err != nil {
		return err
	}
	space, err := disk.Local(r.folder())
	if err != nil {
		return err
	}
	if err := space.Require(st.DBSize + etcd.SpareDisk); err != nil {
		return fmt.Errorf("%w; free up space, or choose another directory", err)
	}
	s, err := c.SaveFile(ctx, filepath.Join(r.folder(), r.prefix()+r.now.UTC().Format(stamp)+".db"))
	if err == nil {
		r.did("saved the snapshot %s (%.1f MiB)", s.Path, float64(s.Size)/(1<<20))
	}
	return err
}

// saved are this cluster's in the folder, the newest first. One that a wrong clock has named
// is left alone until its time.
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

// shelve deletes the snapshots that are too many or too old, and sends the newest.
func (r *round) shelve(ctx context.Context) error {
	of := r.Keep.Snapshots
	all, err := r.saved()
	r.report.Snapshot = Snapshot{}
	for i, s := range all {
		if i == 0 {
			r.report.Snapshot = s
		} else if (i >= of.Count || s.At.AddDate(0, 0, of.Days).Before(r.now)) && r.try("delete an old snapshot", os.Remove(s.Path)) {
			r.did("deleted the old snapshot %s", s.Path)
		}
	}
	r.metrics.set(snapshotEvery, int64(r.every().Seconds()))
	r.metrics.set(snapshotAt, max(0, r.report.Snapshot.At.Unix()), "place", "folder")
	if of.S3 != nil {
		if len(all) > 0 {
			r.try(uploading+" "+all[0].Path, r.send(ctx, all[0]))
		}
		r.metrics.set(snapshotAt, max(0, r.report.Sent.At.Unix()), "place", "s3")
	}
	return err
}

// send is tried in every round until it has worked.
func (r *round) send(ctx context.Context, s Snapshot) error {
	to := r.Keep.Snapshots.S3
	url := strings.TrimSuffix(to.URL, "/") + "/" + filepath.Base(s.Path)
	if r.report.Sent.Path == url {
		return nil
	}
	text, err := os.ReadFile(to.CredentialsFile)
	if err != nil {
		return err
	}
	key, err := s3.ParseCredentials(text)
	if err != nil {
		return fmt.Errorf("%s: %w", to.CredentialsFile, err)
	}
	ctx, cancel := context.WithTimeout(ctx, sendTime)
	defer cancel()
	if err := s3.Put(ctx, key, to.Region, url, s.Path); err != nil {
		return err
	}
	r.report.Sent = Snapshot{url, s.At}
	r.did("uploaded a snapshot to %s", url)
	return nil
}
