package spec

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	kubelet "k8s.io/kubelet/config/v1beta1"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// Issue describes one error in the file, or the subject of a Warning.
type Issue struct {
	File     string `json:"file,omitempty"`
	Line     int    `json:"line,omitempty"` // 0 when the value did not come from a file
	Column   int    `json:"column,omitempty"`
	Path     string `json:"path,omitempty"` // spec.hosts[2].address
	Problem  string `json:"problem"`
	Expected string `json:"expected,omitempty"` // a description of valid values
	Next     string `json:"next,omitempty"`     // what to do
}

// WarningKind is the category of a Warning.
type WarningKind string

// The kinds of warning.
const (
	Fragile  WarningKind = "fragile"  // copes poorly with failures
	Insecure WarningKind = "insecure" // weakens a secure default
	Unused   WarningKind = "unused"   // has no effect
	Absent   WarningKind = "absent"   // a secret that this machine lacks
	Misread  WarningKind = "misread"  // is read as something other than what was typed
)

// Warning describes a valid but questionable setting. It never blocks a command.
type Warning struct {
	Kind WarningKind `json:"kind"`
	Issue
}

// String formats the issue as one line:
//
//	cluster.yaml:12:7: spec.hosts[1].address: 10.0.0.11 is also used by cp1; expected a unique address
func (i Issue) String() string {
	var b strings.Builder
	if i.File != "" {
		b.WriteString(i.File)
		if i.Line > 0 {
			fmt.Fprintf(&b, ":%d", i.Line)
			if i.Column > 0 {
				fmt.Fprintf(&b, ":%d", i.Column)
			}
		}
		b.WriteString(": ")
	}
	if i.Path != "" {
		b.WriteString(i.Path + ": ")
	}
	b.WriteString(i.Problem)
	if i.Expected != "" {
		b.WriteString("; expected " + i.Expected)
	}
	if i.Next != "" {
		b.WriteString("; " + i.Next)
	}
	return b.String()
}

// Invalid is the error for an invalid file. It lists all issues in file order.
type Invalid struct {
	Issues  []Issue
	Partial bool // validation stopped early because there were too many
}

const (
	// maxLines limits the number of errors that are printed.
	maxLines = 50
	// maxIssues limits the number that are collected: a 4 MiB file can contain a million.
	maxIssues = 10_000
)

// Error returns one line for each of the first 50 issues, and a count of the rest.
func (e *Invalid) Error() string {
	lines := lists.Map(e.Issues[:min(len(e.Issues), maxLines)], Issue.String)
	if n := len(e.Issues) - maxLines; n > 0 {
		more := Issue{File: e.Issues[0].File, Problem: strconv.Itoa(n) + " more errors", Next: "fix these first"}
		switch {
		case e.Partial:
			more.Problem = "at least " + more.Problem
		case n == 1:
			more.Problem = "1 more error"
		}
		lines = append(lines, more.String())
	}
	return strings.Join(lines, "\n")
}

// position is the location of a key or list item in the file.
type position struct{ line, column int }

// report collects issues while a file is decoded and validated.
type report struct {
	file     string
	at       map[string]position
	unread   map[string]bool // paths the decoder already complained about
	issues   []Issue
	warnings []Warning
	partial  bool // decoding stopped before the end of the file
	strict   bool // see replaced

	flags      map[string][]string // the flags of each component, where known
	versionOf  func(component string) string
	flagTypes  map[string]map[string]string        // by component and flag
	fields     map[string]map[string]release.Field // by configuration and path
	kubernetes string                              // the version whose feature gates apply
	empty      map[string]bool                     // paths at which the file has an empty value or 0
	kubelet    *kubelet.KubeletConfiguration       // as far as it could be read
	origins    model.Origins
}

func newReport(file string) *report {
	return &report{file: file, at: map[string]position{}, unread: map[string]bool{}, empty: map[string]bool{}}
}

// bad records an error at path, unless the value there could not be decoded.
func (r *report) bad(path, expected, format string, args ...any) {
	r.note(Issue{Path: path, Expected: expected, Problem: fmt.Sprintf(format, args...)})
}

// badIfNew is like bad, for a rule that only helps to choose a value, and so does not apply to an adopted cluster.
func (r *report) badIfNew(path, expected, format string, args ...any) {
	if !r.origins.Adopted() {
		r.bad(path, expected, format, args...)
	}
}

// instead is like bad, but suggests the value right if that is not empty.
func (r *report) instead(path, right, expected, format string, args ...any) {
	i := Issue{Path: path, Expected: expected, Problem: fmt.Sprintf(format, args...)}
	if right != "" {
		i.Expected, i.Next = "", "write "+right
	}
	r.note(i)
}

// note is like bad for a complete Issue. It adds the file and position.
func (r *report) note(i Issue) {
	if !r.wasUnread(i.Path) {
		r.issues = append(r.issues, r.placed(i))
	}
}

// warn records a warning at path.
func (r *report) warn(kind WarningKind, path, expected, format string, args ...any) {
	r.warnings = append(r.warnings, Warning{kind, r.placed(Issue{Path: path, Expected: expected, Problem: fmt.Sprintf(format, args...)})})
}

// misread records a decoding error, and suppresses further errors at or below its path.
func (r *report) misread(i Issue) {
	r.issues = append(r.issues, r.placed(i))
	r.unread[i.Path] = true
}

func (r *report) wasUnread(path string) bool {
	for ; path != ""; path = parent(path) {
		if r.unread[path] {
			return true
		}
	}
	return r.unread[""]
}

// placed fills in the position of the issue's path, or of its nearest ancestor that is in the file.
func (r *report) placed(i Issue) Issue {
	i.File = r.file
	for path := i.Path; i.Line == 0; path = parent(path) {
		if p, ok := r.at[path]; ok {
			i.Line, i.Column = p.line, p.column
		}
		if path == "" {
			break
		}
	}
	return i
}

// isFull reports whether maxIssues has been reached.
func (r *report) isFull() bool { return len(r.issues) >= maxIssues }

// err returns an *Invalid with all issues in file order, or nil.
func (r *report) err() error {
	if len(r.issues) == 0 {
		return nil
	}
	inFileOrder(r.issues, func(i Issue) Issue { return i })
	return &Invalid{Issues: r.issues, Partial: r.partial}
}

func inFileOrder[T any](list []T, issue func(T) Issue) {
	slices.SortStableFunc(list, func(a, b T) int {
		x, y := issue(a), issue(b)
		return cmp.Or(cmp.Compare(x.Line, y.Line), cmp.Compare(x.Column, y.Column))
	})
}

// child returns the path of a key under path.
func child(path, key string) string {
	if !isPlain(key) {
		return path + "[" + shown(key) + "]"
	}
	if path == "" {
		return key
	}
	return path + "." + key
}

// item returns the path of a list's i-th item.
func item(path string, i int) string { return path + "[" + strconv.Itoa(i) + "]" }

// parent returns the enclosing path, or "" at the top.
func parent(path string) string {
	if i := strings.LastIndexAny(path, ".["); i > 0 {
		return path[:i]
	}
	return ""
}

// shown formats a user's value for an issue: truncated if it is long, and quoted unless it is one plain word.
func shown(s string) string {
	s = clip(s)
	if s == "" || strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r == '"' || r == ';' || !strconv.IsPrint(r) }) {
		return strconv.Quote(s)
	}
	return s
}

func clip(s string) string {
	if privateKey.MatchString(s) {
		return "<private-key>"
	}
	if r := []rune(s); len(r) > 80 {
		return string(r[:80]) + "…"
	}
	return s
}

func isPlain(key string) bool {
	for _, r := range key {
		if !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' || r == '_' || r == '/') {
			return false
		}
	}
	return key != "" && len(key) <= 80
}
