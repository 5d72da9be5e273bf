package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/util/lists"
)

// precision is the uncertainty about a revision's time that is normal while a recorder runs: its interval, and some delay.
const precision = 2 * time.Second

// Plan is a revision that can be rebuilt.
type Plan struct {
	Range    Range
	Revision int64
	// Time says that Revision includes every change made until then. It is zero if the request was for a revision.
	Time time.Time
	// Warnings must be shown to the user: the result differs from what they may expect.
	Warnings []string
}

// NotRecoverableError means that the history does not cover a point.
type NotRecoverableError struct {
	Point  Point
	Reason string
	Spans  []Span // what it does cover
}

func (e NotRecoverableError) Error() string {
	return strings.TrimSpace(fmt.Sprintf("cannot recover %s: %s\n%s", e.Point, e.Reason, SpansText(e.Spans)))
}

// Choose finds the revision for a point. For a time, it is the last revision that is known to have been written by then.
func (c Catalog) Choose(ctx context.Context, at Point) (Plan, error) {
	ranges := c.Ranges()
	refuse := func(reason string) (Plan, error) { return Plan{}, NotRecoverableError{at, reason, c.Spans()} }
	if len(c.Bases) == 0 {
		return refuse("there is no snapshot to start from")
	}
	if at.Revision == 0 && at.Time.IsZero() {
		return latest(ranges), nil
	}
	covering := lists.Where(ranges, func(r Range) bool {
		if at.Revision != 0 {
			return r.First <= at.Revision && at.Revision <= r.Last
		}
		return !at.Time.Before(r.From) && !at.Time.After(r.To)
	})
	for _, r := range slices.Backward(covering) {
		p := Plan{Range: r, Revision: at.Revision}
		if at.Revision == 0 {
			var err error
			if p, err = r.at(ctx, at.Time); err != nil {
				return Plan{}, err
			}
		}
		if len(r.Bases) == 0 || r.Bases[0].Revision > p.Revision {
			continue
		}
		if slices.ContainsFunc(covering, func(o Range) bool { return o.Timeline != r.Timeline && len(o.Segments) > 0 }) {
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s exists on more than one timeline; using %s, which starts at %s", at,
				r.Timeline, FormatTime(r.From)))
		}
		return p, nil
	}
	switch {
	case len(covering) > 0:
		return refuse("its changes are recorded, but no snapshot from before it leads up to them")
	case !slices.ContainsFunc(ranges, func(r Range) bool { return at.Revision != 0 && r.Last > at.Revision || at.before(r.To) }):
		return refuse(`the history ends before that; use "latest" for its last revision`)
	case !slices.ContainsFunc(ranges, func(r Range) bool { return r.First < at.Revision || at.Time.After(r.From) }):
		return refuse("the history starts after that")
	}
	return refuse("it falls into a gap in the history; choose a time or a revision on either side")
}

func (p Point) before(t time.Time) bool { return p.Revision == 0 && p.Time.Before(t) }

// latest plans the end of the newest range that has a base.
func latest(ranges []Range) Plan {
	byEnd := func(a, b Range) int {
		if a.Timeline == b.Timeline { // revisions are more reliable than the clocks of different hosts
			return cmp.Or(cmp.Compare(a.Last, b.Last), a.To.Compare(b.To))
		}
		return cmp.Or(a.To.Compare(b.To), cmp.Compare(a.Last, b.Last))
	}
	r := slices.MaxFunc(lists.Where(ranges, func(r Range) bool { return len(r.Bases) > 0 }), byEnd)
	p := Plan{Range: r, Revision: r.Last, Time: r.To}
	if newest := slices.MaxFunc(ranges, byEnd); len(newest.Bases) == 0 {
		p.Warnings = []string{fmt.Sprintf("changes up to revision %d (%s) are recorded, but cannot be recovered: there is a gap before "+
			"them, and no snapshot after it", newest.Last, FormatTime(newest.To))}
	}
	return p
}

// at finds the revision for a time within the range.
func (r Range) at(ctx context.Context, t time.Time) (Plan, error) {
	if len(r.Segments) == 0 {
		return Plan{Range: r, Revision: r.Last, Time: r.To}, nil
	}
	p := Plan{Range: r, Revision: r.First, Time: r.From}
	consider := func(number int64, current time.Time) {
		if number > p.Revision || number == p.Revision && current.After(p.Time) {
			p.Revision, p.Time = number, current
		}
	}
	candidates := lists.Where(r.Segments, func(s Segment) bool { return !s.From.After(t) })
	slices.SortStableFunc(candidates, func(a, b Segment) int { return cmp.Or(cmp.Compare(b.Last, a.Last), b.To.Compare(a.To)) })
	var unreadable error
	for _, s := range candidates {
		if s.Last < p.Revision || !p.Time.Before(t) {
			break
		}
		number, current, err := s.at(ctx, t)
		if ctx.Err() != nil {
			return p, ctx.Err()
		}
		unreadable = errors.Join(unreadable, err)
		consider(number, current)
	}
	switch {
	case p.Time.After(t):
		p.Time = t
	case t.Sub(p.Time) > precision && unreadable != nil:
		return p, unreadable
	case t.Sub(p.Time) > precision:
		p.Warnings = []string{fmt.Sprintf("the changes after %s were recorded late, so it is not known which of them were made before "+
			"%s; all of them are left out. To include some, give a revision above %d", FormatTime(p.Time), FormatTime(t), p.Revision)}
	}
	return p, nil
}

// at returns the last revision that this recorder had seen by a time, or 0, and until when that is known to have been current.
func (s Segment) at(ctx context.Context, t time.Time) (number int64, current time.Time, err error) {
	var next *revision // the first that arrived later
	start, _, err := scan(ctx, s, func(r *revision) {
		if next == nil && r.latest.After(t) {
			next = r
		}
	})
	switch {
	case err != nil || start.Seen.After(t):
		return 0, time.Time{}, err
	case next != nil:
		return next.number - 1, next.earliest, nil
	}
	return s.Last, s.To, nil
}
