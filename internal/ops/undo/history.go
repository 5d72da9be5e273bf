package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/util/plain"
)

// What happened to an object.
const (
	Created           = "created"
	Existed           = "existed" // the oldest version that the source has; what led to it is unknown
	Changed           = "changed"
	DeletionRequested = "deletion requested"
	Deleted           = "deleted"
)

// Entry is one change to an object.
type Entry struct {
	Revision int64     `json:"revision"`
	Time     time.Time `json:"time,omitzero"`
	Event    string    `json:"event"`
	Managers []string  `json:"managers,omitempty"`
	Fields   []Field   `json:"fields,omitempty"`
	Note     string    `json:"note,omitempty"`
}

// History is what is known of an object's past.
type History struct {
	Target  string   `json:"target"`
	Source  *Source  `json:"source"`
	Entries []Entry  `json:"entries"`
	Omitted int      `json:"omitted"` // older entries
	Notes   []string `json:"notes"`
}

// versions are the last changes to the target in one source.
type versions struct {
	source     *Source
	changes    []Change // with one more than is shown, to compare the first with
	count      int
	definition *stored // of a custom resource
}

func (j *Job) versionsIn(ctx context.Context, s *Source, last int) (v versions, err error) {
	v.source = s
	crd := Ref{resource: crds, Name: j.Target.resource.String()}
	err = s.each(j.Kinds, func(c Change) error {
		switch r, _ := j.Kinds.parse(c.Key); {
		case r == crd && !c.Deleted:
			v.definition = &stored{ref: r, version: c}
		case r == j.Target && (c.Deleted || len(c.Value) > 0):
			v.count, v.changes = v.count+1, append(v.changes[max(0, len(v.changes)-last):], c)
		}
		return ctx.Err()
	})
	return v, err
}

// History returns the last changes to the target, from the newest source that has any.
func (j *Job) History(ctx context.Context, last int) (*History, error) {
	var best versions
	for source := range j.Sources.all(ctx) {
		if best.count > 0 && (source.later == nil || source.upToDate != best.source.upToDate ||
			!source.upToDate && !source.End.Equal(best.source.End)) {
			break // it is not a longer stretch of the same history
		}
		v, err := j.versionsIn(ctx, source, last)
		if err != nil {
			if err = j.Sources.failed(ctx, source, err); err != nil {
				return nil, err
			}
			continue
		}
		if v.count > 0 {
			if best = v; source.later == nil || v.count > last {
				break
			}
		}
	}
	if best.count == 0 {
		return nil, cmp.Or(ctx.Err(), j.notFound())
	}
	if end := best.changes[len(best.changes)-1]; end.Deleted {
		j.Sources.keep(best.source, moment{until: end.Revision}) // for the undo that may follow
	}
	h := &History{Target: j.Kinds.Name(j.Target), Source: best.source, Omitted: max(0, best.count-last),
		Notes: append([]string{}, j.Sources.problems...)}
	if !best.source.upToDate {
		h.Notes = append(h.Notes, "the source ends at "+history.FormatTime(best.source.End)+"; later changes are not shown")
	}
	return h, j.describe(ctx, h, best)
}

func (j *Job) describe(ctx context.Context, h *History, v versions) error {
	if v.definition != nil && slices.ContainsFunc(v.changes, func(c Change) bool { return !c.Deleted && metadata(c.Value) == nil }) {
		if err := j.decodeAll(ctx, nil, []*stored{v.definition}); err != nil {
			return err
		}
	}
	var before *object
	for _, c := range v.changes {
		e := Entry{Revision: c.Revision, Time: c.Time, Event: Deleted}
		var now *object
		if !c.Deleted {
			var err error
			if now, err = j.decoder().decode(ctx, j.Target, c); errors.As(err, new(unreadableError)) {
				e.Event, e.Note = Changed, fmt.Sprintf("this version could not be decrypted or decoded: %v", err)
			} else if err != nil {
				return err
			} else {
				e.compare(c, before, now, j.Target.resource == secrets)
			}
		}
		if n := len(h.Entries); n > 0 && e.Time.Before(h.Entries[n-1].Time) && !e.Time.IsZero() {
			e.Time = h.Entries[n-1].Time // an estimate can be too early
		}
		h.Entries, before = append(h.Entries, e), now
	}
	h.Entries = h.Entries[min(h.Omitted, 1):]
	return nil
}

func (e *Entry) compare(c Change, before, now *object, secret bool) {
	created := now.GetCreationTimestamp().UTC()
	switch {
	case c.Created:
		e.Event, e.Time, e.Managers = Created, created, writers(&object{}, now, nil)
	case before == nil:
		e.Event, e.Note = Existed, "created "+history.FormatTime(created)+"; the source has no earlier version"
	case isTerminating(now) && !isTerminating(before):
		if e.Event = DeletionRequested; len(now.GetFinalizers()) > 0 {
			e.Note = "finalizers: " + strings.Join(now.GetFinalizers(), ", ")
		}
	default:
		e.Event, e.Fields = Changed, diff(nil, before.Object, now.Object, secret)
		e.Managers = writers(before, now, e.Fields)
	}
}

// Text formats the history.
func (h *History) Text() string {
	var rows plain.Table
	rows.Row("TIME\tREVISION\tEVENT\tBY\tDETAILS")
	for _, e := range h.Entries {
		when, details := "-", []string{e.Note}
		if !e.Time.IsZero() {
			when = history.FormatTime(e.Time)
		}
		const most = 6
		for n, f := range e.Fields[:min(len(e.Fields), most)] {
			details = append(details[:n], f.String())
		}
		if len(e.Fields) > most {
			details = append(details, fmt.Sprintf("and %d more fields; -o json lists them", len(e.Fields)-most))
		}
		rows.Row(when, e.Revision, e.Event, cmp.Or(strings.Join(e.Managers, ", "), "-"), details[0])
		for _, more := range details[1:] {
			rows.Row("", "", "", "", more)
		}
	}
	text := fmt.Sprintf("History of %s\n  source: %s\n\n", h.Target, h.Source.Name)
	for line := range strings.Lines(rows.String()) {
		text += strings.TrimRight(line, " \n") + "\n"
	}
	if h.Omitted > 0 {
		text += fmt.Sprintf("note: older entries are not shown (%d); raise --last to see them\n", h.Omitted)
	}
	for _, n := range h.Notes {
		text += "note: " + n + "\n"
	}
	return text
}
