package htmlreport

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"math"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/ops/drill"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/seconds"
	"quorate.dev/quorate/internal/util/version"
)

//go:embed *.html
var files embed.FS

func render(name, title string, of any) ([]byte, error) {
	t, err := template.New("frame.html").Funcs(template.FuncMap{"short": drill.Short, "join": strings.Join, "hosts": plan.Hosts}).
		ParseFS(files, "frame.html", name)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	err = t.Execute(&b, map[string]any{"Title": title, "Version": version.Current().String(), "Of": of})
	return b.Bytes(), err
}

// timeline holds rows of bars, positioned in percent of its length.
type timeline struct {
	length seconds.Seconds
	Rows   []row
}

type row struct {
	Name string
	Bars []bar
}

type bar struct {
	Class, Title string
	Left, Width  float64
}

func (t *timeline) bar(class, title string, from, to seconds.Seconds) bar {
	place := func(at seconds.Seconds) float64 {
		return math.Round(1e4*min(max(float64(at)/float64(max(t.length, 1)), 0), 1)) / 100
	}
	return bar{class, title, place(from), place(to - from)}
}

// lane adds a row for the requests of a probe that started at offset and ran for took.
func (t *timeline) lane(l traffic.Lane, offset, took seconds.Seconds) {
	r := row{l.Name, []bar{t.bar("well", fmt.Sprintf("%d requests, %d failed", l.Requests, len(l.Failed)), offset, offset+took)}}
	for _, w := range l.Waits {
		r.Bars = append(r.Bars, t.bar("wait", "no response for "+drill.Short(w[1]-w[0]), offset+w[0], offset+w[1]))
	}
	for _, at := range l.Failed {
		r.Bars = append(r.Bars, t.bar("failed", "failed at "+drill.Short(offset+at), offset+at, offset+at))
	}
	t.Rows = append(t.Rows, r)
}

// Ticks returns at most ten tick marks for the time axis.
func (t *timeline) Ticks() (ticks []bar) {
	step := time.Second
	for i := 0; t.length.Duration()/step >= 10; i++ {
		step = step * [...]time.Duration{4, 5, 4}[i%3] / 2
	}
	for i := range t.length.Duration()/step + 1 {
		ticks = append(ticks, t.bar("", fmt.Sprintf("%.0f s", (i*step).Seconds()), seconds.Seconds(i*step), 0))
	}
	return ticks
}

// Drills renders a drill report, next to an older one if that is not nil.
func Drills(r drill.Report, older *drill.Report) ([]byte, error) {
	var lines []*timeline
	for _, d := range r.Drills {
		t := &timeline{length: d.Took}
		t.Rows = []row{{"the fault", []bar{t.bar("step", "held for "+drill.Short(d.Held), 0, d.Held)}}}
		for _, l := range d.Lanes {
			t.lane(l, 0, d.Took)
		}
		lines = append(lines, t)
	}
	return render("drills.html", "Drills on "+r.Cluster, map[string]any{"Report": r, "Older": older, "Lines": lines})
}

// Run renders the events of one run. The first event provides the title, by says who ran it, and ended describes its outcome.
func Run(events []engine.Event, by, ended string) ([]byte, error) {
	since := func(ev engine.Event) seconds.Seconds { return seconds.Seconds(ev.At.Sub(events[0].At)) }
	t := &timeline{length: since(slices.MaxFunc(events, func(a, b engine.Event) int { return a.At.Compare(b.At) }))}
	var steps []row
	var notes []string
	open := map[string]int{}
	for _, ev := range events {
		switch at := since(ev); {
		case ev.Kind == engine.Probed || ev.Kind == engine.Note && ev.Kept == nil || ev.Kind == engine.StageRun && ev.Text != "":
			notes = append(notes, ev.Text)
			for _, l := range ev.Lanes {
				t.lane(l, at, ev.Took)
			}
		case ev.Step == nil:
		case ev.Kind == engine.StepRun:
			steps = append(steps, row{fmt.Sprintf("%s: %s", ev.Step.Host, ev.Step.Title), []bar{t.bar("wait", "completion not observed",
				at, t.length)}})
			open[ev.Step.Key()] = len(steps)
		case open[ev.Step.Key()] > 0 && (ev.Kind == engine.StepDone || ev.Kind == engine.StepFail):
			r := steps[open[ev.Step.Key()]-1]
			b := &r.Bars[0]
			b.Class, b.Title, b.Width = "step", drill.Short(ev.Took), t.bar("", "", at, at).Left-b.Left
			if ev.Kind == engine.StepFail {
				b.Class, notes = "failed", append(notes, r.Name+": "+ev.Err)
			}
		}
	}
	t.Rows = append(t.Rows, steps...)
	return render("run.html", events[0].Text, map[string]any{"At": events[0].At, "By": by, "Ended": ended, "Took": t.length, "Line": t,
		"Notes": notes})
}
