package history

import (
	"cmp"
	"slices"
	"time"

	"quorate.dev/quorate/internal/util/lists"
)

// Catalog is what the hosts or a backup location hold, in any order and with any duplicates.
type Catalog struct {
	Bases    []Base
	Segments []Segment
}

// Range is a part of one timeline without a gap. A base that no segment continues is a range of its own, with one revision.
type Range struct {
	Timeline string // "" for a base of an unknown cluster
	// Every change after revision First is recorded, up to Last. From and To are the corresponding times.
	First, Last int64
	From, To    time.Time
	Bases       []Base    // oldest first; nothing before the first can be recovered
	Segments    []Segment // by their first revision
}

// Ranges groups the catalog into ranges, oldest first. Between two ranges is a gap or a recovery.
func (c Catalog) Ranges() []Range {
	var all []Range
	for _, s := range slices.SortedStableFunc(slices.Values(c.Segments), func(a, b Segment) int {
		return cmp.Or(cmp.Compare(a.Timeline, b.Timeline), cmp.Compare(a.First, b.First), a.From.Compare(b.From))
	}) {
		if n := len(all); n == 0 || all[n-1].Timeline != s.Timeline || s.First > all[n-1].Last+1 {
			all = append(all, Range{Timeline: s.Timeline, First: s.First - 1, From: s.From})
		}
		r := &all[len(all)-1]
		r.Segments, r.Last, r.To = append(r.Segments, s), max(r.Last, s.Last), later(r.To, s.To)
	}
	for _, b := range slices.SortedStableFunc(slices.Values(c.Bases), func(a, b Base) int {
		return cmp.Or(cmp.Compare(a.Revision, b.Revision), a.Time.Compare(b.Time), cmp.Compare(a.Name, b.Name))
	}) {
		used := false
		for i, r := range all {
			if r.fits(b) {
				all[i].Bases, used = append(r.Bases, b), true
			}
		}
		if !used {
			all = append(all, Range{Timeline: b.Cluster, First: b.Revision, Last: b.Revision, From: b.Time, To: b.Time, Bases: []Base{b}})
		}
	}
	slices.SortStableFunc(all, func(a, b Range) int { return cmp.Or(a.From.Compare(b.From), cmp.Compare(a.First, b.First)) })
	return all
}

// fits reports whether a base's description belongs to the range. Replay also compares the contents.
func (r Range) fits(b Base) bool {
	return (b.Cluster == "" || b.Cluster == clusterOf(r.Timeline)) && r.First <= b.Revision && b.Revision <= r.Last
}

// Newest returns the range to which a recorder is adding, without bases. It can be recovered only from a snapshot of at least
// revision First, which any snapshot taken after From is.
func Newest(dir string) (Range, bool, error) {
	all, err := List(dir)
	if len(all) == 0 {
		return Range{}, false, err
	}
	last := all[len(all)-1]
	r, ok := lists.Find(Catalog{Segments: all}.Ranges(), func(r Range) bool {
		return r.Timeline == last.Timeline && r.First <= last.Last && last.Last <= r.Last
	})
	return r, ok, err
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
