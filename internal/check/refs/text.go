package refs

import (
	"fmt"

	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// Text renders the report.
func (r Report) Text() string {
	all := lists.Map(r.Refs, func(r Ref) finding.Finding {
		return finding.Finding{Level: finding.Warning, Host: r.Host, File: string(r.Kind) + " " + r.Place, Line: r.Line,
			Problem: r.Names + ": " + r.Why, Fix: r.Fix}
	})
	if r.More > 0 {
		all = append(all, finding.Finding{Level: finding.Note, Problem: fmt.Sprintf("%d more references are not shown", r.More)})
	}
	return finding.Text(all, lists.Map(r.NotChecked, func(why string) string { return "not checked: " + why })...)
}
