// Package finding defines the result type of every check (doctor, preflight, upgrade, refs, cis, lb, adopt) and its text form.
package finding

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/util/lists"
)

// Level is the severity of a finding. Its values appear in JSON output, and must not change.
type Level string

// The levels. An error blocks an operation or fails a check.
const (
	Error   Level = "blocks"
	Warning Level = "warns"
	Note    Level = "note"
)

var labels = map[Level]string{Error: "error", Warning: "warning", Note: "note"}

// Finding is one problem, where it is, and what to do about it. Only Level and Problem are required.
// The tags are the JSON of `doctor hosts`; reports that were released with other field names use JSON.
type Finding struct {
	Host     string   `json:"host"`  // or several, separated by commas
	Check    string   `json:"check"` // the name that the --ignore-*-checks flags take
	Level    Level    `json:"level"`
	Problem  string   `json:"seen"`
	Fix      string   `json:"fix"`
	File     string   `json:"-"` // a path, or the name of an object
	Line     int      `json:"-"` // 0 if unknown
	Impact   string   `json:"-"` // what the problem means for the cluster
	Symptoms []string `json:"-"` // other problems that it may explain
	ByApply  bool     `json:"-"` // the fix begins with an apply, so whatever blocks a plan must be resolved first
	Timing   Timing   `json:"-"`
	Details  any      `json:"-"` // the values behind Problem, whose type only the check's own package knows

	hosts []string // the hosts that List.Add has named in Host
}

// Timing is the place of a finding on the route of an upgrade. A finding without one applies to any upgrade.
type Timing struct {
	Before int // the first minor version that it affects
	// The route prints findings with the same heading as one, which lists their items.
	Heading, Item string
}

// Summary returns the finding on one line, for a plan or an error message.
func (f Finding) Summary() string { return join("; ", f.Located(), f.Fix) }

// Located returns the problem, preceded by where it is.
func (f Finding) Located() string {
	if f.Line > 0 {
		f.File += fmt.Sprintf(":%d", f.Line)
	}
	return join(": ", f.Host, f.File, f.Problem)
}

// String returns the finding as reports print it, without a final newline.
func (f Finding) String() string {
	text := join(": ", labels[f.Level], f.Located())
	if f.Check != "" {
		text += " [" + f.Check + "]"
	}
	if f.Impact != "" {
		text += "\n  impact: " + f.Impact
	}
	if f.Fix != "" {
		text += "\n  fix: " + f.Fix
	}
	for _, s := range f.Symptoms {
		text += "\n  likely symptom: " + s
	}
	return text
}

// Blocks reports whether the finding is an error whose check is not ignored. "all" ignores every check.
func (f Finding) Blocks(ignored []string) bool {
	return f.Level == Error && !slices.Contains(ignored, f.Check) && !slices.Contains(ignored, "all")
}

func join(sep string, parts ...string) string {
	return strings.Join(lists.Without(parts, []string{""}), sep)
}

// List collects findings.
type List []Finding

// Add appends a finding unless the list already has it. If the list has the same finding for another host, that one names both.
func (l *List) Add(f Finding) {
	for i, old := range *l {
		if !old.repeats(f) {
			continue
		}

		hosts := lists.Add(old.allHosts(), f.allHosts()...)
		if len(hosts) > 1 {
			(*l)[i].hosts = hosts
			(*l)[i].Host = strings.Join(hosts, ", ")
		}
		return
	}
	*l = append(*l, f)
}

// repeats reports whether two findings differ at most in which hosts they name.
func (f Finding) repeats(other Finding) bool {
	sameKind := f.Check == other.Check && f.Level == other.Level && f.Timing.Before == other.Timing.Before
	samePlace := f.File == other.File && f.Line == other.Line && (f.Host == "") == (other.Host == "")
	sameProblem := f.Problem == other.Problem && f.Impact == other.Impact && slices.Equal(f.Symptoms, other.Symptoms)
	return sameKind && samePlace && sameProblem && f.Fix == other.Fix
}

func (f Finding) allHosts() []string {
	if f.hosts == nil {
		return []string{f.Host}
	}
	return slices.Clone(f.hosts)
}

// Addf adds a finding whose problem is formatted.
func (l *List) Addf(level Level, check, fix, format string, args ...any) {
	l.Add(Finding{Check: check, Level: level, Problem: fmt.Sprintf(format, args...), Fix: fix})
}

// Sort puts errors first, and orders each level by host.
func (l List) Sort() {
	order := []Level{Error, Warning, Note}
	slices.SortStableFunc(l, func(a, b Finding) int {
		return cmp.Or(slices.Index(order, a.Level)-slices.Index(order, b.Level), cmp.Compare(a.Host, b.Host))
	})
}

// Incomplete is the last line of a report that has no findings, if something could not be checked.
const Incomplete = "nothing was found in what could be checked\n"

// Text renders findings, followed by what could not be checked. Without findings it says so, but never calls an incomplete
// check clean.
func Text(all []Finding, unchecked ...string) string {
	var b strings.Builder
	for _, f := range all {
		fmt.Fprintln(&b, f)
	}
	for _, u := range unchecked {
		fmt.Fprintln(&b, "UNKNOWN:", u)
	}
	switch {
	case len(all) > 0:
	case len(unchecked) > 0:
		b.WriteString(Incomplete)
	default:
		b.WriteString("no problems found\n")
	}
	return b.String()
}

// JSON encodes findings in the shape that a command has released. An empty list is [], not null.
func JSON[T any](all []Finding, shape func(Finding) T) ([]byte, error) {
	return json.Marshal(append([]T{}, lists.Map(all, shape)...))
}
