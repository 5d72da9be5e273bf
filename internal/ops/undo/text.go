package undo

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/seconds"
)

// heldBack is not an action, but the heading of the skipped objects about which the user has to decide.
const heldBack = "held back"

var headings = []struct{ action, title, total string }{
	{Create, "Create", "to create"},
	{Rebind, "Rebind", "to rebind"},
	{Relink, "Exist, and get their owners and field managers back", "to link"},
	{Keep, "Exist, and are left as they are", "left as they are"},
	{Skip, "Not created", "skipped"},
	{heldBack, "HELD BACK until you ask for them", "held back"},
	{Lost, "CANNOT be brought back", "lost"},
}

func (p *Plan) under(heading string) []*Item {
	return lists.Where(p.Objects, func(i *Item) bool { return i.held && heading == heldBack || !i.held && heading == i.Action })
}

// Text formats the plan.
func (p *Plan) Text(now time.Time) string {
	var b strings.Builder
	if p.Source == nil {
		fmt.Fprintf(&b, "%s exists, and no recent deletion was found: nothing to undo\n", p.Target)
	} else {
		fmt.Fprintf(&b, "Undo the deletion of %s\n  source: %s\n  moment: %s\n", p.Target, p.Source.Name, p.moment(now))
	}
	var totals []string
	for _, h := range headings {
		if all := p.under(h.action); len(all) > 0 {
			fmt.Fprintf(&b, "\n%s\n%s", h.title, p.list(all))
			totals = append(totals, fmt.Sprint(len(all), " ", h.total))
		}
	}
	if len(p.Objects) > 0 {
		b.WriteString("\n")
	}
	for _, n := range p.Notes {
		fmt.Fprintf(&b, "note: %s\n", n)
	}
	if !p.Changes() && p.Source != nil {
		totals = append(totals, "nothing to do")
	}
	if len(totals) > 0 {
		fmt.Fprintln(&b, strings.Join(totals, ", "))
	}
	return b.String()
}

// Result summarizes a plan that was applied.
func (p *Plan) Result() string {
	text := fmt.Sprintf("Undid the deletion of %s. Objects created: %d", p.Target,
		len(lists.Where(p.Objects, func(i *Item) bool { return i.created })))
	if lost := p.with(Lost); len(lost) > 0 {
		text += ". NOT brought back: " + few(lists.Map(lost, (*Item).String))
	}
	if held := p.under(heldBack); len(held) > 0 {
		text += ". HELD BACK: " + few(lists.Map(held, (*Item).String)) + ". The plan above shows how to create them"
	}
	return text + "\n"
}

func (p *Plan) moment(now time.Time) string {
	at, when := fmt.Sprint("revision ", p.Revision), p.Time
	if when.IsZero() && !p.Exact {
		when = p.Source.End
	}
	if !when.IsZero() {
		at += fmt.Sprintf(", at about %s (%s ago)", history.FormatTime(when), seconds.Seconds(max(0, now.Sub(when)).Round(time.Second)))
	}
	switch {
	case !p.Exact:
		return at + "\n  WARNING: the source ends there, so whatever was created or changed later is not brought back"
	case p.job.At == history.Point{}:
		return at + ", just before the deletion began"
	}
	return at
}

// list puts objects of one kind with the same notes on one line.
func (p *Plan) list(all []*Item) string {
	type line struct{ kind, notes string }
	var lines lists.Groups[line, string]
	width := 0
	for _, i := range all {
		name := i.Name
		if i.Namespace != "" && i.Namespace != p.job.Target.Namespace && p.job.Target.resource != namespaces {
			name = i.Namespace + "/" + name
		}
		lines.Add(line{i.Kind, strings.Join(i.Notes, "\n")}, name)
		width = max(width, len(i.Kind))
	}
	var b strings.Builder
	for l, names := range lines.All() {
		fmt.Fprintf(&b, "  %-*s  %s", width, l.kind, few(slices.Compact(names)))
		if l.notes != "" {
			b.WriteString(": " + strings.ReplaceAll(l.notes, "\n", ";\n"+strings.Repeat(" ", width+6)))
		}
		b.WriteString("\n")
	}
	return b.String()
}
