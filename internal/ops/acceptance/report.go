package acceptance

import (
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/seconds"
)

// Report is the result of a test. It is meant to be published, so it has no host names, addresses, URLs or error messages.
type Report struct {
	Quorate string          `json:"quorate"`
	At      time.Time       `json:"at"`
	Passed  bool            `json:"passed"`
	From    string          `json:"from"`
	To      string          `json:"to"`
	Flavour string          `json:"flavour"`
	MaxGap  seconds.Seconds `json:"maxGapSeconds"`
	Hosts   []Host          `json:"hosts"`
	Sources []string        `json:"sources,omitempty"`
	Stages  []Stage         `json:"stages"`
	Left    string          `json:"left"` // what remains on the hosts

	origins []string // Sources without their files
}

// Host describes a tested host.
type Host struct {
	Platform string `json:"platform"`
	Subject  bool   `json:"subject"` // it is the one to cut off, and to restore etcd on
}

// Stage is the result of one stage.
type Stage struct {
	Name     string          `json:"name"`
	Result   string          `json:"result"` // passed, failed, interrupted or not run
	Took     seconds.Seconds `json:"tookSeconds"`
	Measured string          `json:"measured,omitempty"`
}

// Text formats the report. Its last line is a row of a Markdown table.
func (r Report) Text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "\nAcceptance test of quorate %s\nKubernetes %s to %s, %s flavour; longest gap allowed: %s\n", r.Quorate, r.From, r.To,
		r.Flavour, r.MaxGap)
	for i, h := range r.Hosts {
		if fmt.Fprintf(&b, "host %d", i+1); h.Subject {
			b.WriteString(" (for failover and restore)")
		}
		fmt.Fprintf(&b, ": %s\n", h.Platform)
	}
	var outcome []string
	for _, s := range r.Sources {
		fmt.Fprintln(&b, "source:", s)
	}
	var results lists.Groups[string, string]
	for _, s := range r.Stages {
		fmt.Fprintln(&b, strings.TrimRight(fmt.Sprintf("  %-9s  %-11s %6s  %s", s.Name, s.Result, s.Took.Duration(), s.Measured), " "))
		results.Add(s.Result, s.Name)
	}
	for result, names := range results.All() {
		outcome = append(outcome, result+": "+strings.Join(names, ", "))
	}
	platforms := lists.Set(lists.Map(r.Hosts, func(h Host) string { return h.Platform }))
	fmt.Fprintf(&b, "left: %s\n\n| %s | %s | %s to %s, %s | %s | %s |\n", r.Left, r.At.Format(time.DateOnly), strings.Join(platforms, "; "),
		r.From, r.To, r.Flavour, strings.Join(r.origins, "; "), strings.Join(outcome, "; "))
	return b.String()
}
