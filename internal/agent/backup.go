package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/lists"
)

// backupTime is the time limit for the uploads of one run. It is shorter than the systemd unit's timeout, and the next run continues.
const backupTime = 20 * time.Minute

// uploads is the state of this host's backups. It is written after each change, because a run may be killed.
type uploads struct {
	Snapshots []queued `json:"snapshots"` // oldest first
	Keys      struct {
		Target   string    `json:"target"`
		Digest   string    `json:"digest"`
		At       time.Time `json:"at"`
		Snapshot time.Time `json:"snapshot"` // the time of the cluster's newest snapshot at that upload
		Etcd     etcdState `json:"etcd,omitzero"`
	} `json:"keys"`
	Storage storage  `json:"storage,omitzero"`
	Copy    slowCopy `json:"copy,omitzero"`
}

const (
	// resumeTime is how long an upload can be continued. After a day, a lifecycle rule may have deleted its first parts.
	resumeTime = 23 * time.Hour
	// A host cannot check that the parts are still there, so it starts over after a gap in which the storage may have been replaced:
	// resumeGap if the run has only used up its time, and resumeGapAfterError otherwise.
	resumeGap           = 30 * time.Minute
	resumeGapAfterError = 5 * time.Minute
)

// partialUpload is a snapshot's upload that a run has not finished.
type partialUpload struct {
	archive.Checkpoint
	Begun time.Time `json:"begun"`
	Last  time.Time `json:"last"` // when the latest part was stored
	// Failed is set if an attempt has ended with an error since then.
	Failed bool `json:"failed,omitempty"`
}

func (p partialUpload) isCurrent() bool {
	gap := resumeGap
	if p.Failed {
		gap = resumeGapAfterError
	}
	return p.Name != "" && time.Since(p.Begun).Abs() < resumeTime && time.Since(p.Last).Abs() < gap
}

// saveCheckpoint fails only if an earlier checkpoint remains on disk. Otherwise a full disk must not stop a backup.
func (r *round) saveCheckpoint(p *partialUpload, c archive.Checkpoint) error {
	saved := *p
	*p = partialUpload{Checkpoint: c, Begun: cmp.Or(p.Begun, time.Now()), Last: time.Now()}

	err := writeJSON(r.at.Own.Keep.Uploads, r.uploads)
	if err != nil && saved.Name == "" {
		*p = saved
		return nil
	}
	return err
}

func (r *round) readUploads() {
	_ = readJSON(r.at.Own.Keep.Uploads, &r.uploads) // if missing, the keys are uploaded again
}

// queued is a snapshot on this host, with the metadata from when it was taken.
type queued struct {
	Path     string           `json:"path"`
	Mark     last             `json:"mark"`
	Manifest archive.Manifest `json:"manifest"`
	// Checked is when it last passed a restore's checks. That spares most runs the work while the location is down.
	Checked time.Time `json:"checked,omitzero"`
	// Refused is why a restore would refuse the snapshot. The location has it all the same, but it does not count as uploaded.
	Refused string        `json:"refused,omitempty"`
	Partial partialUpload `json:"partial,omitzero"`
}

func (r *round) enqueue(path string, mark last, st etcd.Status, members []etcd.Member) error {
	if r.Keep.Backup == nil && r.Keep.History == nil {
		return nil
	}
	m := archive.Manifest{Kind: archive.Snapshot, Time: time.Now(), EtcdClusterID: mark.EtcdCluster, Revision: mark.Revision,
		Versions: archive.Versions{Kubernetes: r.Kubernetes, Etcd: st.Version},
		Members:  lists.Map(members, func(m etcd.Member) archive.Member { return archive.Member{Name: r.hostOf(m), PeerURLs: m.PeerURLs} })}
	r.uploads.Snapshots = append(lists.Where(r.uploads.Snapshots, func(s queued) bool { return exists(s.Path) }),
		queued{Path: path, Mark: mark, Manifest: m})
	return writeJSON(r.at.Own.Keep.Uploads, r.uploads)
}

// backUp uploads whatever the backup location lacks. The keys go first, because no snapshot can be restored without them. errStorage is
// the result of checkStorage.
func (r *round) backUp(ctx context.Context, errStorage error) {
	missing := r.report.Backup.Missing
	if r.report.Backup = (Uploaded{}); r.Keep.Backup == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, backupTime)
	defer cancel()
	r.report.Backup = Uploaded{Location: r.Keep.Backup.Location(), Missing: missing, Storage: r.uploads.Storage.ID,
		OnRootFS: r.uploads.Storage.Mount == "/"}
	available := r.tryBackup("upload to "+r.report.Backup.Location, errStorage)
	if r.ControlPlane {
		if available {
			r.tryBackup("upload the cluster's keys to "+r.report.Backup.Location, r.backUpKeys(ctx))
		}
		if r.uploads.Keys.Target == r.target() {
			r.report.Backup.Keys = r.uploads.Keys.At.UTC().Truncate(time.Second)
		}
		r.metrics.set(keysAt, max(0, r.report.Backup.Keys.Unix()))
	}
	if r.Member != "" {
		r.backUpSnapshots(ctx, available)
		r.metrics.set(snapshotAt, max(0, r.report.Backup.Snapshot.Unix()), "place", "backup")
	}
}

// backUpSnapshots uploads the newest snapshot, and then those that were taken while the location was down.
func (r *round) backUpSnapshots(ctx context.Context, available bool) {
	upload := func(s *queued) {
		if available && s.Mark.Target == r.target() && !s.Mark.Uploaded && s.Refused == "" && exists(s.Path) {
			available = r.tryBackup("upload "+s.Path+" to "+r.report.Backup.Location, r.backUpSnapshot(ctx, s))
		}
	}

	// On a slow link, each upload would otherwise be overtaken by the next snapshot. One that a newer backup has outdated can wait.
	for i := len(r.uploads.Snapshots) - 1; i >= 0 && !r.uploads.Snapshots[i].Mark.Uploaded; i-- {
		if s := &r.uploads.Snapshots[i]; s.Partial.isCurrent() {
			upload(s)
			break
		}
	}

	for i := range slices.Backward(r.uploads.Snapshots) {
		s := &r.uploads.Snapshots[i]
		if s.Mark.Target != r.target() {
			continue
		}
		upload(s)
		if s.Refused != "" && i == len(r.uploads.Snapshots)-1 && r.now.Sub(s.Mark.At) < r.every() {
			r.tryBackup("verify the snapshot "+s.Path, errors.New("a restore would refuse it: "+s.Refused))
		}
		if s.Mark.Uploaded && r.report.Backup.Snapshot.IsZero() {
			r.report.Backup.Snapshot = s.Mark.At.UTC().Truncate(time.Second)
		}
	}
}

// checkSnapshot applies a restore's checks to a snapshot, and labels it with the revision of its file. A dedicated etcd host has no keys
// to compare it with.
func (r *round) checkSnapshot(s *queued) (refused string, err error) {
	file, err := etcd.CheckSnapshotFile(s.Path)
	if err != nil {
		return "", err
	} else if file.Problem != "" { // without it, the next run takes another
		return "", errors.Join(fmt.Errorf("%s; deleting it", file.Problem), os.Remove(s.Path))
	}
	s.Manifest.Revision, s.Mark.Revision = file.Revision, file.Revision // earlier releases queued a lower one
	db, err := history.OpenBase(s.Path)
	if err == nil {
		defer db.Close()
		if r.keys != nil {
			_, err = r.keys.Check(db)
		}
	}
	if errors.As(err, new(files.MismatchError)) || errors.As(err, new(history.StorageVersionError)) {
		return err.Error(), nil
	}
	return "", err
}

func (r *round) backUpSnapshot(ctx context.Context, s *queued) (err error) {
	refused := ""
	if r.now.Sub(s.Checked).Abs() > uploadGrace {
		if refused, err = r.checkSnapshot(s); err != nil {
			return err
		} else if refused == "" && (r.keys != nil || !r.ControlPlane) { // otherwise the keys are still to be compared
			s.Checked = r.now
			_ = writeJSON(r.at.Own.Keep.Uploads, r.uploads) // or the next run checks it again
		}
	}
	f, err := os.Open(s.Path)
	if err != nil {
		return err
	}
	defer f.Close()
	if !s.Partial.isCurrent() {
		s.Partial = partialUpload{}
	}
	name, err := r.upload(ctx, s.Manifest, f, &s.Partial)
	if err != nil && s.Partial.Name != "" {
		s.Partial.Failed = s.Partial.Failed || ctx.Err() == nil
		return errors.Join(fmt.Errorf("%w; %d MiB are uploaded", err, s.Partial.Size>>20), writeJSON(r.at.Own.Keep.Uploads, r.uploads))
	}
	if err != nil {
		return err
	}
	s.Partial = partialUpload{}
	if s.Refused = refused; refused != "" {
		return writeJSON(r.at.Own.Keep.Uploads, r.uploads)
	}
	if s.Mark.Uploaded = true; s.Mark.At.Equal(r.now) {
		r.made.Snapshot, r.made.Revision = name, s.Manifest.Revision
	}
	r.did("backed up a snapshot to %s", r.report.Backup.Location)
	_ = r.withEtcd(ctx, func(c *etcd.Client) error { // if this fails, another host takes a snapshot of its own
		var l last
		if _, err := getJSON(ctx, c, lastKey, &l); err != nil || l.Host != r.Host || !l.At.Equal(s.Mark.At) {
			return err
		}
		return putJSON(ctx, c, lastKey, s.Mark)
	})
	return writeJSON(r.at.Own.Keep.Uploads, r.uploads)
}

// withEtcd calls do with one member after another, starting with the host's own, until it succeeds.
func (r *round) withEtcd(ctx context.Context, do func(*etcd.Client) error) (err error) {
	for _, at := range lists.Without(append([]string{r.Member}, r.Apart...), []string{""}) {
		var c *etcd.Client
		if c, _, err = r.connect(ctx, at); err != nil {
			continue
		}
		err = do(c)
		if c.Close(); err == nil {
			return nil
		}
	}
	return err
}
