package history

import (
	"fmt"
	"time"

	"quorate.dev/quorate/internal/util/plain"
)

// The states of a Span.
const (
	Recoverable = "recoverable"
	NoSnapshot  = "no snapshot" // the changes are recorded, but there is no base for them
	Gap         = "gap"
	NewTimeline = "new timeline" // etcd was recovered or restored
)

// Span is one line of an overview of the history.
type Span struct {
	State         string    `json:"state"`
	Timeline      string    `json:"timeline,omitempty"`
	From          time.Time `json:"from"`
	To            time.Time `json:"to"`
	FirstRevision int64     `json:"firstRevision,omitempty"`
	LastRevision  int64     `json:"lastRevision,omitempty"`
}

// Spans lists what can be recovered and what cannot, oldest first.
func (c Catalog) Spans() []Span {
	all := []Span{}
	var before Range
	for i, r := range c.Ranges() {
		switch {
		case i == 0:
		case r.Timeline != before.Timeline && r.Timeline != "" && before.Timeline != "", r.First < before.First:
			all = append(all, Span{State: NewTimeline, From: before.To, To: later(before.To, r.From)})
		case r.First > before.Last:
			gap := Span{State: Gap, From: before.To, To: later(before.To, r.From)}
			if r.First > before.Last+1 {
				gap.FirstRevision, gap.LastRevision = before.Last+1, r.First-1
			}
			all = append(all, gap)
		}
		all, before = append(all, r.spans()...), r
	}
	return all
}

func (r Range) spans() []Span {
	whole := Span{Recoverable, r.Timeline, r.From, r.To, r.First, r.Last}
	if len(r.Bases) == 0 {
		whole.State = NoSnapshot
	}
	if len(r.Bases) == 0 || r.Bases[0].Revision == r.First {
		return []Span{whole}
	}
	b := r.Bases[0]
	whole.From, whole.To, whole.FirstRevision = b.Time, later(b.Time, r.To), b.Revision
	return []Span{{NoSnapshot, r.Timeline, r.From, later(r.From, b.Time), r.First, b.Revision - 1}, whole}
}

// SpansText formats spans as a table, with times in the local zone.
func SpansText(spans []Span) string {
	if len(spans) == 0 {
		return ""
	}
	var t plain.Table
	t.Row("FROM", "TO", "REVISIONS", "STATE")
	for _, s := range spans {
		revisions := "-"
		if s.FirstRevision != 0 {
			revisions = fmt.Sprint(s.FirstRevision)
		}
		if s.LastRevision != s.FirstRevision {
			revisions += fmt.Sprintf(" to %d", s.LastRevision)
		}
		// Round inwards, so that both times can be given to --at as they are shown.
		if from := s.From.Add(time.Second - 1).Truncate(time.Second); s.State == Recoverable && !from.After(s.To) {
			s.From = from
		}
		t.Row(FormatTime(s.From), FormatTime(s.To), revisions, s.State)
	}
	return t.String()
}
