package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/plan"
)

// The kinds of event that the CLI adds to the engine's.
const (
	runBegin = "begin" // a command started
	runEnd   = "end"   // it ended
)

// lineOf formats an event as plain text, or returns "" if there is nothing to show.
func lineOf(ev engine.Event) string {
	switch ev.Kind {
	case engine.StageRun:
		return ev.Text // only its risk; steps report themselves
	case engine.StepDone:
		return fmt.Sprintf("  %-6s %s (%s)", ev.Step.Host, ev.Step.Title, short(ev.Took.Duration()))
	case engine.StepFail:
		return fmt.Sprintf("  %-6s FAILED %s: %s", ev.Step.Host, ev.Step.Title, firstLine(ev.Err))
	case engine.Progress:
		return fmt.Sprintf("  %-6s %s: %s", ev.Step.Host, ev.Step.Title, far(ev))
	case engine.Waiting:
		line := fmt.Sprintf("  %-6s %s: still waiting after %s: %s", ev.Step.Host, ev.Step.Title, short(ev.Took.Duration()), ev.Text)
		return strings.Join(append([]string{line}, ev.Evidence...), "\n                  ")
	case engine.Note:
		return "  " + ev.Text
	case runBegin:
		return "begin: " + ev.Text
	case runEnd:
		if ev.Err != "" {
			return "end: " + ev.Text + ": " + firstLine(ev.Err)
		}
		return "end: " + ev.Text
	}
	return ""
}

// far formats a step's progress.
func far(ev engine.Event) string { return fmt.Sprintf("%d of %d MiB", ev.Done>>20, ev.Total>>20) }

// view is the state of a run as the terminal shows it. It draws nothing itself: its method on returns the permanent lines, and frame
// those that are redrawn each time.
type view struct {
	begun   time.Time
	steps   int // done so far
	running []task
	done    []task // finished, but not printed yet
}

type task struct {
	about plan.About
	since time.Time
	took  time.Duration
	far   string // its progress
}

func (v *view) on(ev engine.Event) []string {
	switch ev.Kind {
	case engine.StepRun:
		v.running = append(v.running, task{about: *ev.Step, since: ev.At})
	case engine.StepDone:
		v.remove(*ev.Step)
		v.steps++
		v.done = append(v.done, task{about: *ev.Step, took: ev.Took.Duration()})
		return v.fold(ev.Step.Title)
	case engine.StepFail:
		v.remove(*ev.Step)
	case engine.Progress:
		for i := range v.running {
			if v.running[i].about.Key() == ev.Step.Key() {
				v.running[i].far = far(ev)
			}
		}
		return nil
	}
	if l := lineOf(ev); l != "" && ev.Kind != runBegin && ev.Kind != runEnd {
		return strings.Split(l, "\n")
	}
	return nil
}

func (v *view) remove(a plan.About) {
	v.running = slices.DeleteFunc(v.running, func(t task) bool { return t.about.Key() == a.Key() })
}

// fold merges the same step on several hosts into one line, once no host is still running it.
func (v *view) fold(title string) []string {
	same := func(t task) bool { return t.about.Title == title }
	if slices.ContainsFunc(v.running, same) {
		return nil
	}
	var hosts []model.HostID
	var took time.Duration
	for _, t := range v.done {
		if same(t) {
			hosts, took = append(hosts, t.about.Host), max(took, t.took)
		}
	}
	v.done = slices.DeleteFunc(v.done, same)
	if len(hosts) == 0 {
		return nil
	}
	slices.Sort(hosts)
	return []string{fmt.Sprintf("  %s  %s  %s", plan.Hosts(hosts), title, short(took))}
}

// rest returns the lines for finished steps that have not been printed when the run ends.
func (v *view) rest() (out []string) {
	v.running = nil
	for len(v.done) > 0 {
		out = append(out, v.fold(v.done[0].about.Title)...)
	}
	return out
}

// frame returns the lines for the running steps, fitted to the terminal's width and height.
func (v *view) frame(now time.Time, width, height int) []string {
	if len(v.running) == 0 {
		return nil
	}
	room := max(1, height-3)
	list := v.running
	if len(list) > room {
		list = list[:room-1]
	}
	wide := 0
	for _, t := range list {
		wide = max(wide, len(t.about.Host))
	}
	var out []string
	for _, t := range list {
		title := t.about.Title
		if t.far != "" {
			title += ": " + t.far
		}
		out = append(out, fmt.Sprintf("  %-*s  … %s  %s", wide, t.about.Host, title, short(now.Sub(t.since))))
	}
	if n := len(v.running) - len(list); n > 0 {
		out = append(out, fmt.Sprintf("  … and %d more", n))
	}
	out = append(out, fmt.Sprintf("  %d steps done, %d running, %s", v.steps, len(v.running), short(now.Sub(v.begun))))
	for i := range out {
		out[i] = cut(out[i], width)
	}
	return out
}

func cut(s string, width int) string {
	if width < 2 || utf8.RuneCountInString(s) < width {
		return s
	}
	return string([]rune(s)[:width-2]) + "…"
}

// short formats a duration compactly.
func short(d time.Duration) string {
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%.1fs", max(d, 0).Seconds())
	case d < time.Hour:
		return fmt.Sprintf("%dm%02ds", int(d.Minutes()), int(d.Seconds())%60)
	}
	return fmt.Sprintf("%dh%02dm", int(d.Hours()), int(d.Minutes())%60)
}

func firstLine(s string) string {
	l, _, _ := strings.Cut(strings.TrimSpace(s), "\n")
	return l
}
