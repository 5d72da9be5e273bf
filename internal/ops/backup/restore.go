package backup

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/recovery"
	"quorate.dev/quorate/internal/util/plain"
)

// AsSource returns a copy of r that restores this backup. at is the moment as the user typed it, and point is what that was parsed to.
func (f *Fetched) AsSource(r recovery.Request, location, at string, point history.Point) recovery.Request {
	r.Snapshot, r.Keys = f.Snapshot, f.Snapshot+etcd.KeysSuffix
	r.Origin = f.Origin
	r.Origin.Kubernetes = f.Versions.Kubernetes
	// The name depends only on the command line, so a rerun resumes even if the restored cluster has uploaded backups by then.
	r.Name = fmt.Sprintf("the backup of %s (--at %s)", f.Cluster, host.Quote(at))
	r.Location = location
	later, _ := history.ParsePoint(at, time.Now().AddDate(0, 0, 2)) // it has been parsed before
	r.Relative = !later.Time.Equal(point.Time)
	return r
}

// AsSource rebuilds a point in time as a snapshot in dir, and returns a copy of r that restores it. logf receives lines for the user.
func (h Hosted) AsSource(ctx context.Context, r recovery.Request, point history.Point, dir string,
	logf func(format string, args ...any)) (recovery.Request, error) {
	warn := func(all []string) {
		for _, warning := range all {
			logf("warning: %s", plain.Line(warning))
		}
	}
	if ctx.Err() != nil {
		return recovery.Request{}, ctx.Err()
	}
	warn(h.Problems)
	p, err := h.Choose(ctx, point)
	if err != nil {
		return recovery.Request{}, err
	}
	r.Snapshot, r.Name = filepath.Join(dir, "history.db"), fmt.Sprintf("the history at revision %d", p.Revision)
	result, err := history.Replay(ctx, p, r.Snapshot)
	if err != nil {
		return recovery.Request{}, err
	}
	for _, segment := range h.Segments {
		r.Origin.Revision = max(r.Origin.Revision, segment.Last)
	}
	logf("rebuilt revision %d (%s) from %s and %d later revisions: %d keys, without %d short-lived ones such as Events",
		result.Revision, history.FormatTime(result.Time), plain.Line(result.Base.Name), result.Revision-result.Base.Revision, result.Keys,
		result.Dropped)
	if point.Revision == 0 {
		logf("if the restore is interrupted, resume it with --at %d", result.Revision)
	}
	warn(slices.Concat(p.Warnings, result.Warnings))
	return r, nil
}
