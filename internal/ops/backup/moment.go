package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/util/lists"
)

// fetchMoment rebuilds the requested moment, and takes the keys for it. It chooses again whenever it has learned more about an archive.
func (c *Cluster) fetchMoment(ctx context.Context, f *Fetched, r Request, dir string) (err error) {
	for range mostTried {
		known := c.findings()
		if f.Snapshot != "" {
			_ = os.Remove(f.Snapshot) // it only takes up space until dir is removed
		}
		if err = c.rebuild(ctx, f, r, dir); err == nil {
			err = c.matchKeys(ctx, f, r)
		}
		if err == nil || ctx.Err() != nil {
			return err
		} else if c.findings() == known {
			return c.explain(err, r)
		}
	}
	return RefusedError{fmt.Sprintf("refused in %s:\n%s\nOlder backups were not tried.", c.location.Store, invalidText(c.invalid(anyArchive))),
		"name one with --snapshot-archive; `quorate backup list` shows them"}
}

// explain turns the reason why no backup could be rebuilt into advice.
func (c *Cluster) explain(err error, r Request) error {
	if errors.As(err, new(history.StorageVersionError)) {
		return RefusedError{err.Error(), "to restore it as it is, name it with --snapshot-archive, without --at"}
	} else if !errors.As(err, new(history.NotRecoverableError)) {
		return err
	}
	refusal := RefusedError{err.Error(), "choose a recoverable moment with --at"}
	if len(c.usable(archive.Snapshot)) == 0 {
		refusal.Next = "use another copy of the location"
	} else if r.Snapshot != "" {
		refusal.Next = "choose a moment that follows from that snapshot, or leave out --at"
	}
	if invalid := c.invalid(anyArchive); len(invalid) > 0 {
		refusal.Reason = fmt.Sprintf("refused in %s:\n%s\n%v", c.location.Store, invalidText(invalid), err)
	}
	refusal.Next += c.overrule
	return refusal
}

// plan chooses the revision to rebuild.
func (c *Cluster) plan(ctx context.Context, r Request) (history.Plan, error) {
	w, err := c.listAround(ctx, r.At)
	if err != nil {
		return history.Plan{}, err
	}
	var base archive.Manifest
	if r.Snapshot != "" {
		if base, err = c.named(archive.Snapshot, r.Snapshot); err != nil {
			return history.Plan{}, err
		} else if !r.Replay {
			return history.Catalog{Bases: []history.Base{c.base(base)}}.Choose(ctx, history.Point{})
		} else if !w.has(base.Time) {
			w = window{}
			if err := c.listAll(ctx); err != nil {
				return history.Plan{}, err
			}
		}
	}
	catalog := c.catalog(w)
	if r.Snapshot != "" {
		catalog.Bases = []history.Base{c.base(base)}
	}
	plan, err := catalog.Choose(ctx, r.At)
	if no, is := errors.AsType[history.NotRecoverableError](err); is {
		if actual, mislabelled := c.mislabelled(r.At.Revision); mislabelled {
			plan, err = catalog.Choose(ctx, history.Point{Revision: actual})
			plan.Warnings = append(plan.Warnings, fmt.Sprintf("the snapshot that is listed with revision %d is at revision %d", r.At.Revision,
				actual))
			return plan, err
		}
		no.Spans = w.spans(no.Spans)
		return plan, no
	}
	return plan, err
}

// mislabelled returns the revision in the file of a snapshot whose manifest has this lower one, if it has been opened.
func (c *Cluster) mislabelled(revision int64) (actual int64, is bool) {
	m, is := lists.Find(c.usable(archive.Snapshot), func(m archive.Manifest) bool {
		return m.Revision == revision && c.base(m).Revision > revision
	})
	return c.base(m).Revision, is
}

var errMislabelled = errors.New("a snapshot is at a later revision than its manifest says")

// rebuild writes the snapshot of the requested moment.
func (c *Cluster) rebuild(ctx context.Context, f *Fetched, r Request, dir string) error {
	plan, err := c.plan(ctx, r)
	if err != nil {
		return err
	}
	var result history.Result
	if r.Snapshot != "" && !r.Replay {
		result, f.Snapshot, err = c.copyBase(ctx, plan.Range.Bases[0], dir)
	} else {
		f.Snapshot = c.snapshotPath(dir, plan.Revision)
		result, err = history.Replay(ctx, plan, f.Snapshot)
	}
	for _, b := range plan.Range.Bases {
		if actual := c.revisions[b.Name]; err == nil && b.Name != result.Base.Name && b.Revision <= plan.Revision && plan.Revision < actual {
			return errMislabelled // an older snapshot was used in its place
		}
	}
	if broken, is := errors.AsType[history.BrokenError](err); is {
		c.rejectAll(broken.Error(), func(m archive.Manifest) bool {
			return m.Kind == archive.Segment && m.Timeline == plan.Range.Timeline && m.FirstRevision <= broken.Last && broken.First <= m.Revision
		})
	}
	if err != nil {
		return err
	}
	f.Base, f.Revision, f.Time, f.Warnings = result.Base.Name, result.Revision, result.Time, slices.Concat(plan.Warnings, result.Warnings)
	read, _ := c.location.known(f.Base)
	if f.base = read.Manifest; f.base.Versions != (archive.Versions{}) {
		f.Versions = f.base.Versions
		f.Versions.Kubernetes = c.kubernetesAt(f.base, f.Revision)
	}
	return nil
}

func (c *Cluster) snapshotPath(dir string, revision int64) string {
	return filepath.Join(dir, fmt.Sprintf("%s-%d.db", c.Name, revision))
}

// copyBase writes a snapshot as it is.
func (c *Cluster) copyBase(ctx context.Context, base history.Base, dir string) (result history.Result, path string, err error) {
	file, err := base.Open(ctx, dir)
	if err != nil {
		return result, "", refuseNamed(err)
	}
	result = history.Result{Base: base, Revision: max(base.Revision, c.revisions[base.Name]), Time: base.Time}
	path = c.snapshotPath(dir, result.Revision)
	return result, path, errors.Join(os.Chtimes(file, base.Time, base.Time), os.Rename(file, path))
}

// kubernetesAt returns the highest Kubernetes version that hosts reported between a snapshot and a later revision.
func (c *Cluster) kubernetesAt(base archive.Manifest, revision int64) string {
	version := base.Versions.Kubernetes
	for _, e := range c.entries() {
		if e.verified && e.EtcdClusterID == base.EtcdClusterID && base.Revision < e.Revision && e.Revision <= revision &&
			release.Compare(e.Versions.Kubernetes, version) > 0 {
			version = e.Versions.Kubernetes
		}
	}
	return version
}

// plannedKubernetes is kubernetesAt for a request that downloads no snapshot, or "" if the moment cannot be found.
func (c *Cluster) plannedKubernetes(ctx context.Context, r Request) string {
	plan, _ := c.plan(ctx, r) // the restore itself reports it
	for _, b := range slices.Backward(plan.Range.Bases) {
		if read, _ := c.location.known(b.Name); b.Revision <= plan.Revision {
			return c.kubernetesAt(read.Manifest, plan.Revision)
		}
	}
	return ""
}

// matchKeys takes the keys for the rebuilt moment, and verifies that they can serve it. If the operator has named an archive, a
// mismatch is only reported.
func (c *Cluster) matchKeys(ctx context.Context, f *Fetched, r Request) error {
	if err := c.fetchKeys(ctx, f, r.Keys, f.Versions.Kubernetes); err != nil {
		return err
	}
	db, err := etcd.OpenDatabase(f.Snapshot)
	if err != nil {
		return err
	}
	defer db.Close()
	f.check, err = f.Bundle.Check(db)
	mismatch, is := errors.AsType[files.MismatchError](err)
	if !is {
		return err
	}
	problem := fmt.Sprintf("revision %d cannot be restored with %s: %v", f.Revision, f.Keys, mismatch)
	if r.Keys != "" || r.Snapshot != "" {
		f.mismatch, f.Warnings = problem, append(f.Warnings, problem)
		return nil
	}
	for _, m := range c.keysAround(f.Revision) {
		if opened, err := c.openKeys(ctx, m); err == nil {
			if _, err := opened.bundle.Check(db); err == nil {
				return RefusedError{problem, "the keys that were uploaded at that time can; to use them, pass --keys-archive " + m.Name}
			}
		}
	}
	// That value is in every backup from then on.
	c.overrule = ". To take the data that the keys do not fit, pass --keys-archive " + f.Keys +
		" (with --file, also --accept-key-mismatch)"
	c.rejectAll(mismatch.Reason, func(m archive.Manifest) bool {
		if m.Kind == archive.Segment {
			return m.FirstRevision <= mismatch.Revision && mismatch.Revision <= m.Revision
		}
		return m.Kind == archive.Snapshot && mismatch.Revision <= c.base(m).Revision && m.Revision <= f.Revision
	})
	return errors.New(problem)
}
