package undo

import (
	"context"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/util/lists"
)

const (
	// savedFor is how long a snapshot that an undo has taken stays on this machine.
	savedFor = 24 * time.Hour
	// mostSources limits the search for an object that may never have existed.
	mostSources = 12
)

// Sources are the places where the past can be found. Those that are not set are not used.
type Sources struct {
	File *Source // a snapshot that the user named; it excludes the others

	// Catalog lists the snapshots and the recorded history of the hosts or of a backup location, with what could not be listed.
	Catalog  func(context.Context) (history.Catalog, []string)
	Location string // of the backups; "" for the hosts
	Recorded bool   // the hosts record the history
	// Since returns the changes in the live etcd after a revision.
	Since func(ctx context.Context, revision int64) ([]Change, error)
	// Save takes a snapshot of the live etcd, which still has every revision since its last compaction.
	Save func(ctx context.Context, file string) error

	SavedDir string // keeps the snapshots from Save that have a deletion, for the run after a dry run or an interruption
	TempDir  string
	Say      func(format string, args ...any)

	tried      []*Source
	problems   []string
	unreadable bool   // one of those that were tried
	unused     string // the snapshot from Save, unless it is kept
}

// SnapshotFile describes a snapshot on this machine.
func SnapshotFile(name, file string, taken time.Time) *Source {
	return &Source{Kind: FromSnapshot, Name: "the snapshot " + name, End: taken, file: file}
}

// Close removes the snapshot that was taken, unless it is needed again.
func (s *Sources) Close() {
	if s.unused != "" {
		_ = os.Remove(s.unused) // or the next run does
	}
}

func (s *Sources) problem(format string, args ...any) {
	s.problems = append(s.problems, fmt.Sprintf(format, args...))
}

// failed returns an error if the search cannot go on without a source.
func (s *Sources) failed(ctx context.Context, source *Source, err error) error {
	if ctx.Err() != nil || source == s.File {
		return err
	}
	s.unreadable = true
	s.problem("could not read %s: %v", source.Name, err)
	return nil
}

// all yields the sources, newest first. It prepares each only when the previous ones were not enough.
func (s *Sources) all(ctx context.Context) iter.Seq[*Source] {
	return func(next func(*Source) bool) {
		yield := func(all ...*Source) bool {
			return !slices.ContainsFunc(all, func(one *Source) bool {
				if len(s.tried) == mostSources {
					s.problem("older snapshots were not searched")
					return true
				}
				s.tried = append(s.tried, one)
				s.Say("searching %s", one.Name)
				return !next(one)
			})
		}
		if s.File != nil {
			yield(s.File)
			return
		}
		var older []*Source
		if s.Recorded {
			older = s.catalog(ctx)
		}
		recent := lists.Where(older, func(one *Source) bool { return one.upToDate })
		if !yield(recent...) {
			return
		}
		older = append(lists.Without(older, recent), s.saved()...)
		if (len(recent) == 0 || s.unreadable) && !yield(s.current(ctx)...) {
			return
		}
		if !s.Recorded {
			older = append(older, s.catalog(ctx)...)
		}
		slices.SortStableFunc(older, func(a, b *Source) int { return b.End.Compare(a.End) })
		yield(older...)
	}
}

func (s *Sources) current(ctx context.Context) []*Source {
	if s.Save == nil {
		return nil
	}
	now := time.Now().UTC()
	file := filepath.Join(s.SavedDir, now.Format("20060102T150405.000Z")+".db")
	err := os.MkdirAll(s.SavedDir, 0o700)
	if err == nil {
		err = s.Save(ctx, file)
	}
	if err != nil {
		s.problem("could not take a snapshot of etcd: %v", err)
		return nil
	}
	s.unused = file
	return []*Source{{Kind: FromCurrent, Name: "a snapshot taken just now", End: now, upToDate: true, file: file}}
}

// keep keeps the current snapshot if it is used, because etcd will soon compact the revisions in it. If an earlier run has kept one
// for the same deletion, that one stays; for a namespace or a definition, it is returned instead.
func (s *Sources) keep(source *Source, at moment) *Source {
	if source.Kind != FromCurrent {
		return source
	}
	file := filepath.Join(s.SavedDir, fmt.Sprintf("revision-%d.db", at.until))
	if st, err := os.Stat(file); err == nil && at.deletion != nil && at.deletion.ref.isContainer() {
		return savedSource(file, st.ModTime())
	} else if err == nil { // never replace it: etcd may have compacted what it holds
		return source
	}
	if os.Rename(source.file, file) == nil {
		source.file = file
	}
	s.unused, source.Name = "", source.Name+", saved as "+source.file
	return source
}

func savedSource(file string, taken time.Time) *Source {
	return SnapshotFile(file+", which an earlier undo took", file, taken.UTC())
}

// saved lists the snapshots of earlier runs, and removes those that have expired.
func (s *Sources) saved() (all []*Source) {
	entries, _ := os.ReadDir(s.SavedDir) // there may be none
	for _, e := range entries {
		switch st, err := e.Info(); {
		case err != nil:
		case time.Since(st.ModTime()) > savedFor:
			_ = os.Remove(filepath.Join(s.SavedDir, e.Name())) // or the next run does
		case strings.HasSuffix(e.Name(), ".db"):
			all = append(all, savedSource(filepath.Join(s.SavedDir, e.Name()), st.ModTime()))
		}
	}
	return all
}

// catalog returns two sources for each unbroken range of the history: from its newest snapshot, which is quick to read and usually
// enough, and from its oldest.
func (s *Sources) catalog(ctx context.Context) (all []*Source) {
	if s.Catalog == nil {
		return nil
	}
	catalog, problems := s.Catalog(ctx)
	s.problems = append(s.problems, problems...)
	since := s.Since
	for _, r := range slices.Backward(catalog.Ranges()) {
		var tail []Change
		upToDate := false
		if len(r.Segments) > 0 && len(r.Bases) > 0 && since != nil {
			var err error
			tail, err = since(ctx, r.Last) // the recorder has not finished the segment with these
			upToDate, since = err == nil, nil
		}
		for n, base := range slices.Backward(r.Bases) {
			if n == 0 || n == len(r.Bases)-1 {
				source := s.ofRange(ctx, r, base, tail)
				if source.upToDate = upToDate; upToDate {
					source.End = time.Now().UTC()
				}
				all = append(all, source)
			}
		}
	}
	return all
}

func (s *Sources) ofRange(ctx context.Context, r history.Range, base history.Base, tail []Change) *Source {
	source := SnapshotFile(base.Name, "", base.Time)
	source.open = func() (string, error) { return base.Open(ctx, s.TempDir) }
	if len(r.Segments) > 0 {
		source.Kind, source.End = FromHistory, r.To
		source.Name = fmt.Sprintf("the recorded history since the snapshot %s (%s)", base.Name, history.FormatTime(base.Time))
		source.later = func(after int64, visit func(Change) error) error {
			err := r.Changes(ctx, after, func(string) bool { return true }, func(c history.Change) error {
				return visit(Change{Key: c.Key, Value: c.Value, Revision: c.Revision, Created: c.Version == 1, Deleted: c.Deleted,
					Time: c.Latest, Estimated: !c.Precise()})
			})
			for _, c := range tail {
				if err == nil && c.Revision > after {
					err = visit(c)
				}
			}
			return err
		}
	}
	if s.Location != "" {
		source.Kind, source.Name = FromBackup, source.Name+" in "+s.Location
	}
	return source
}
