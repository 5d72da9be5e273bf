package history

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/internal/util/lists"
)

// downloads is how many segments are fetched at once.
const downloads = 8

// verified are local copies of segments that were read to their end, ordered by their first revision.
type verified struct {
	segments []Segment
	problems []error // about those that were left out; another member's copy may hold the same revisions
}

// download copies the segments that hold any of the revisions first to last into dir, and verifies them.
func (r Range) download(ctx context.Context, dir string, first, last int64) (verified, error) {
	all := lists.Where(r.Segments, func(s Segment) bool { return max(s.First, first) <= min(s.Last, last) })
	problems := make([]error, len(all))
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(downloads)
	for i, s := range all {
		group.Go(func() error {
			if err := groupCtx.Err(); err != nil {
				return err
			}
			f, err := os.OpenFile(filepath.Join(dir, fmt.Sprintf("%d.seg", i)), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
			if err != nil {
				return err
			}
			all[i].Open = openFile(f.Name())
			if problems[i] = s.copyTo(groupCtx, f); problems[i] == nil {
				problems[i] = all[i].Verify(groupCtx)
			} else if isFull(problems[i]) {
				return errors.Join(problems[i], f.Close())
			}
			return f.Close()
		})
	}
	if err := errors.Join(group.Wait(), context.Cause(ctx)); err != nil {
		return verified{}, err
	}
	var v verified
	for i, s := range all {
		if problems[i] == nil {
			v.segments = append(v.segments, s)
		} else {
			v.problems = append(v.problems, problems[i])
		}
	}
	return v, nil
}

// isFull reports whether an error is due to this machine's disk, and so says nothing about the history.
func isFull(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }

func (s Segment) copyTo(ctx context.Context, w io.Writer) error {
	from, err := s.Open(ctx)
	if err == nil {
		_, err = io.Copy(w, from)
		err = errors.Join(err, from.Close())
	}
	if err != nil {
		return fmt.Errorf("could not copy segment %s: %w", s, err)
	}
	return nil
}

// lacks returns the error for a revision that is in no segment. One that could not be downloaded says nothing about the history.
func (v verified) lacks(number int64) error {
	err := errors.Join(append([]error{fmt.Errorf("revision %d is in no readable segment; the history could be read up to revision %d",
		number, number-1)}, v.problems[:min(len(v.problems), 5)]...)...)
	if slices.ContainsFunc(v.problems, func(p error) bool { return !errors.As(p, new(damagedError)) }) {
		return err
	}
	return BrokenError{number, number, err}
}

// each visits the revisions first to last, once each. It compares all copies of a revision, and combines what they know about its
// time.
func (v verified) each(ctx context.Context, first, last int64, visit func(*revision) error) error {
	var open []*decoder
	defer func() {
		for _, d := range open {
			d.close()
		}
	}()
	waiting := v.segments
	for number := first; number <= last; number++ {
		open = slices.DeleteFunc(open, func(d *decoder) bool {
			if d.segment.Last < number {
				d.close()
			}
			return d.segment.Last < number
		})
		for ; len(waiting) > 0 && waiting[0].First <= number; waiting = waiting[1:] {
			if waiting[0].Last < number {
				continue
			}
			d, err := newDecoder(ctx, waiting[0])
			if err != nil {
				return err
			}
			open = append(open, d)
		}
		if len(open) == 0 {
			return v.lacks(number)
		}
		r, err := merge(open, number)
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		if err := visit(r); err != nil {
			return err
		}
	}
	return nil
}

// merge reads one revision from every segment that holds it.
func merge(open []*decoder, number int64) (merged *revision, err error) {
	for _, d := range open {
		var r *revision
		for d.last < number {
			if r, err = d.next(); err != nil {
				return nil, err
			}
		}
		if merged == nil {
			merged = r
			continue
		}
		if !slices.EqualFunc(merged.events, r.events, func(a, b event) bool { return bytes.Equal(a.data, b.data) }) {
			return nil, BrokenError{number, number, fmt.Errorf("segments %s and %s disagree about revision %d, so one of these members had "+
				"wrong data; choose an earlier revision, or move the wrong member's segments away", open[0].segment, d.segment, number)}
		}
		if merged.earliest = later(merged.earliest, r.earliest); r.latest.Before(merged.latest) {
			merged.latest = r.latest
		}
		for i, e := range r.events {
			merged.events[i].ttl = max(merged.events[i].ttl, e.ttl)
		}
	}
	return merged, nil
}
