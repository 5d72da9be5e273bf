package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/backup/store"
	"quorate.dev/quorate/internal/util/lists"
)

// A year of history is four million objects. Their names begin with a time, so a command lists only the period that it needs.

const (
	// recentHistory is how far before the newest snapshot the segments are always listed.
	recentHistory = 48 * time.Hour
	// margin allows for the time that a snapshot takes, and for the clocks of different hosts.
	margin = time.Hour
	// fewObjects are listed, however old they are.
	fewObjects = 2000
	// partTime is the history that one page of a listing has room for, and mostParts how many are requested at a time.
	partTime, mostParts = 2 * time.Hour, 32
)

var now = time.Now // tests replace it

// window is a period of the history. A zero time leaves that end open.
type window struct{ from, until time.Time }

func (w window) has(t time.Time) bool {
	return !t.Before(w.from) && (w.until.IsZero() || !t.After(w.until))
}

// withMargin returns the period of the segments that belong to the snapshots in w.
func (w window) withMargin() window {
	if !w.from.IsZero() {
		w.from = w.from.Add(-margin)
	}
	if !w.until.IsZero() {
		w.until = w.until.Add(margin)
	}
	return w
}

// split divides a period into parts that are listed at the same time, because S3 returns only two hours of history for each request.
func (w window) split() (parts []window) {
	for end := cmp.Or(w.until, now()); !w.from.IsZero() && len(parts) < mostParts-1 && end.Sub(w.from) > partTime; {
		parts = append(parts, window{w.from, w.from.Add(partTime)})
		w.from = w.from.Add(partTime)
	}
	return append(parts, w)
}

// listSegments adds the segments that end in a period to the location. With most, it may stop beyond that many, and then adds none.
func (c *Cluster) listSegments(ctx context.Context, w window, most int) (listed bool, err error) {
	prefix, parts := archive.Segment.Prefix()+c.Name+"/", []window{w}
	if _, isDir := c.location.Store.(store.Dir); !isDir { // a directory is read in full for each part
		parts = w.split()
	}
	var objects []store.Object
	var mu sync.Mutex
	err = lists.InParallel(ctx, parts, len(parts), func(ctx context.Context, part window) error {
		only := store.Range{Most: most}
		if !part.from.IsZero() {
			only.After = archive.Segment.NameAt(c.Name, part.from)
		}
		if !part.until.IsZero() {
			only.Before = archive.Segment.NameAt(c.Name, part.until)
		}
		found, err := c.location.Store.ListRange(ctx, prefix, only)
		mu.Lock()
		defer mu.Unlock()
		objects = append(objects, found...)
		return err
	})
	if errors.Is(err, fs.ErrPermission) { // earlier releases created the directory for root alone
		c.unlisted = archive.Unavailable(prefix, "the recorded changes could not be listed", err)
		return true, nil
	} else if err != nil {
		return false, fmt.Errorf("could not list %s: %w", c.location.Store, err)
	} else if (store.Range{Most: most}).Enough(objects) {
		return false, nil
	}
	c.location.add(objects)
	return true, nil
}

// listRecent lists the recent segments, from a snapshot on, and all others too if they are few.
func (c *Cluster) listRecent(ctx context.Context) error {
	snapshots, from := c.usable(archive.Snapshot), now()
	if n := len(snapshots); n > 0 && snapshots[n-1].Time.Before(from) {
		from = snapshots[n-1].Time
	}
	from = from.Add(-recentHistory)
	if earlier := lists.Where(snapshots, func(m archive.Manifest) bool { return m.Time.Before(from) }); len(earlier) > 0 {
		from = earlier[len(earlier)-1].Time
	}
	c.listed = window{from: from}
	if _, err := c.listSegments(ctx, c.listed.withMargin(), 0); err != nil {
		return err
	}
	whole, err := c.listSegments(ctx, window{until: c.listed.withMargin().from}, fewObjects)
	if whole {
		c.listed = window{}
	}
	return err
}

// listAll lists the whole history.
func (c *Cluster) listAll(ctx context.Context) error {
	if c.listed.from.IsZero() {
		return nil
	}
	_, err := c.listSegments(ctx, window{until: c.listed.withMargin().from}, 0)
	if err == nil {
		c.listed = window{}
	}
	return err
}

// listAround lists the history from the second snapshot before a moment to the second after it, and returns a period that covers that.
func (c *Cluster) listAround(ctx context.Context, at history.Point) (window, error) {
	all := c.usable(archive.Snapshot)
	if at.Time.IsZero() {
		slices.SortFunc(all, byRevision)
	}
	before := len(lists.Where(all, func(m archive.Manifest) bool {
		return at == history.Point{} || m.Revision <= at.Revision || !m.Time.After(at.Time)
	}))
	near := all[max(0, before-2):min(len(all), before+2)]
	if len(near) == 0 || c.listed.has(slices.MinFunc(near, byTime).Time) {
		return c.listed, nil
	}
	w := window{slices.MinFunc(near, byTime).Time, slices.MaxFunc(near, byTime).Time}
	if before+2 > len(all) {
		w.until = time.Time{}
	}
	_, err := c.listSegments(ctx, w.withMargin(), 0)
	return w, err
}

// spans leaves out what only appears so because the history around the period is not listed.
func (w window) spans(all []history.Span) []history.Span {
	return slices.DeleteFunc(all, func(s history.Span) bool { return s.State != history.Recoverable && !(w.has(s.From) && w.has(s.To)) })
}

// Catalog lists the whole history, and returns the snapshots and segments that are not known to be invalid. Opening one verifies it.
func (c *Cluster) Catalog(ctx context.Context) (history.Catalog, error) {
	err := c.listAll(ctx)
	return c.catalog(window{}), err
}

// catalog is Catalog for a period that has been listed.
func (c *Cluster) catalog(w window) (cat history.Catalog) {
	for _, m := range c.usable(archive.Snapshot) {
		if w.has(m.Time) {
			cat.Bases = append(cat.Bases, c.base(m))
		}
	}
	for _, m := range c.usable(archive.Segment) {
		if !w.withMargin().has(m.Time) {
			continue
		}
		cat.Segments = append(cat.Segments, history.Segment{Timeline: m.Timeline, First: m.FirstRevision, Last: m.Revision,
			From: m.FirstTime, To: m.Time, Source: c.location.Store.String(), Size: m.Size,
			Open: func(ctx context.Context) (io.ReadCloser, error) { return c.openSegment(ctx, m) }})
	}
	return cat
}
