package drill

import (
	"encoding/xml"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/client/traffic/history"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/plain"
	"quorate.dev/quorate/internal/util/seconds"
)

// Report holds the drills of one command.
type Report struct {
	Cluster string    `json:"cluster"`
	At      time.Time `json:"at"`
	Drills  []Drill   `json:"drills"`
	NotRun  []NotRun  `json:"-"` // only for JUnit
}

// NotRun is a drill that was asked for, but not started.
type NotRun struct {
	Name, Why string
	Failed    bool // it made the command fail
}

// NotStarted records drills that were not started because of another one.
func (r *Report) NotStarted(drills []Drill) {
	for _, d := range drills {
		r.NotRun = append(r.NotRun, NotRun{Name: d.Name, Why: "another drill was refused or did not finish"})
	}
}

// Drill holds a drill's predictions and, once it has run, its measurements.
type Drill struct {
	Name    string   `json:"name"`
	Cannot  string   `json:"cannot,omitempty"` // why it cannot run on this cluster
	Faults  []string `json:"faults,omitempty"`
	Outage  string   `json:"outage,omitempty"` // what becomes unavailable
	Figures []Figure `json:"figures,omitempty"`

	Verdict  string          `json:"verdict,omitempty"`
	Problems []string        `json:"problems,omitempty"`
	Notes    []string        `json:"notes,omitempty"`
	At       time.Time       `json:"at,omitzero"`
	From     model.HostID    `json:"probedFrom,omitempty"`
	Held     seconds.Seconds `json:"heldSeconds,omitempty"`
	Took     seconds.Seconds `json:"tookSeconds,omitempty"` // including the wait for recovery
	Writes   *WriteCheck     `json:"writes,omitempty"`
	Crowded  *CPUPressure    `json:"processorWait,omitempty"`
	Lanes    []traffic.Lane  `json:"lanes,omitempty"`

	Series []*traffic.Series `json:"-"` // every request, which Lanes only summarize

	faults []Fault
	leases []model.Component
}

// CPUPressure is the percentage of a drill's duration during which some process on a host was waiting for CPU.
type CPUPressure struct {
	Host    model.HostID `json:"host"`
	Percent int          `json:"percent"`
}

// pressureThreshold is the lowest percentage at which CPU pressure is reported.
const pressureThreshold = 25

// The verdicts.
const (
	Passed      = "passed"
	Failed      = "failed"
	Interrupted = "interrupted"
)

// Figure holds the prediction, budget and measurement for one measure of a drill.
type Figure struct {
	Measure   Measure          `json:"measure"`
	Predicted seconds.Seconds  `json:"predictedSeconds,omitempty"` // 0 means as long as the fault lasts
	Why       string           `json:"why,omitempty"`              // "" if no impact is expected
	Budget    seconds.Seconds  `json:"budgetSeconds,omitempty"`    // from the cluster file
	Measured  *seconds.Seconds `json:"measuredSeconds,omitempty"`
	Ongoing   bool             `json:"ongoing,omitempty"` // the impact lasted until the fault was undone
	// Returning is the same measure for the period from undoing the fault until the cluster was healthy. It is not predicted.
	Returning *seconds.Seconds `json:"returningSeconds,omitempty"`
}

// WriteCheck is the result of verifying the probes' writes.
type WriteCheck struct {
	Acknowledged int    `json:"acknowledged"`
	Lost         int    `json:"lost"`
	History      string `json:"history"`
	Why          string `json:"why,omitempty"`
}

func (w WriteCheck) String() string {
	return fmt.Sprintf("%d writes acknowledged, %d lost; history: %s", w.Acknowledged, w.Lost, w.History)
}

func (w WriteCheck) problem() error {
	if w.Lost == 0 && w.History == history.Linearizable.String() {
		return nil
	}
	return errors.New(strings.TrimSpace(w.String() + "\n" + w.Why))
}

// Figure returns the figure for a measure, or nil.
func (d *Drill) Figure(m Measure) *Figure {
	if i := slices.IndexFunc(d.Figures, func(f Figure) bool { return f.Measure == m }); i >= 0 {
		return &d.Figures[i]
	}
	return nil
}

// Hits reports whether the drill has a fault on a host.
func (d *Drill) Hits(id model.HostID) bool { return hit(d.faults, id) }

// stopsAt is the value at which a drill is aborted. It allows for a brief stall on a busy machine.
func (f Figure) stopsAt() seconds.Seconds { return max(3*f.Predicted, seconds.Seconds(3*time.Second)) }

// Limit returns the figure's limit, or 0 for none.
func (f Figure) Limit() seconds.Seconds {
	if f.Budget > 0 || f.Predicted == 0 {
		return f.Budget
	}
	return f.stopsAt()
}

// Broken reports whether the figure exceeds its limit.
func (f Figure) Broken() bool { return f.Measured != nil && f.Limit() > 0 && *f.Measured > f.Limit() }

// Exceeded reports whether the figure exceeds its prediction.
func (f Figure) Exceeded() bool {
	return f.Measured != nil && f.Predicted > 0 && *f.Measured > f.Predicted
}

// Short formats a duration in seconds, with one decimal below 10 s.
func Short(s seconds.Seconds) string {
	if s.Duration() >= 10*time.Second {
		return fmt.Sprintf("%.0f s", s.Duration().Seconds())
	}
	return fmt.Sprintf("%.1f s", s.Duration().Seconds())
}

// Cells formats the predicted, measured, budget and returning values.
func (f Figure) Cells() [4]string {
	cells := [4]string{"until undone", "-", "-", "-"}
	if f.Predicted > 0 {
		cells[0] = Short(f.Predicted)
	}
	if f.Measured != nil {
		if cells[1] = Short(*f.Measured); f.Ongoing {
			cells[1] += " or more"
		}
	}
	if f.Limit() > 0 {
		cells[2] = Short(f.Limit())
	}
	if f.Returning != nil {
		cells[3] = Short(*f.Returning)
	}
	return cells
}

func (d *Drill) evaluate(err error) {
	if err != nil {
		d.Problems = strings.Split(err.Error(), "\n")
	}
	for _, f := range d.Figures {
		if f.Broken() {
			d.Problems = append(d.Problems, fmt.Sprintf("%s for %s, over the budget of %s (%s)", f.Measure.Title(),
				f.Measured.Duration().Round(time.Millisecond), f.Limit(), f.Measure))
		} else if f.Budget > 0 && f.Returning != nil && *f.Returning > f.Budget {
			d.Problems = append(d.Problems, fmt.Sprintf("after the fault was undone, %s for %s, over the budget of %s (%s)", f.Measure.Title(),
				f.Returning.Duration().Round(time.Millisecond), f.Budget, f.Measure))
		} else if f.Measured == nil && f.Budget > 0 {
			d.Problems = append(d.Problems, fmt.Sprintf("%s has a budget but could not be measured", f.Measure))
		}
	}
	switch {
	case len(d.Problems) == 0:
		d.Verdict = Passed
	case len(d.Problems) == 1 && errors.Is(err, errInterrupted):
		d.Verdict = Interrupted
	default:
		d.Verdict = Failed
	}
}

// Passed reports whether all drills passed.
func (r Report) Passed() bool {
	return !slices.ContainsFunc(r.Drills, func(d Drill) bool { return d.Verdict != Passed })
}

// Before returns this report's formatted measurement for a drill, to compare with a newer report.
func (r Report) Before(name string, m Measure) string {
	for _, d := range slices.Backward(r.Drills) {
		if f := d.Figure(m); d.Name == name && f != nil {
			return f.Cells()[1]
		}
	}
	return "-"
}

// Forecast formats the predictions.
func (r Report) Forecast() string {
	var b plain.Table
	for _, d := range r.Drills {
		if d.Cannot != "" {
			fmt.Fprintf(&b, "%s cannot be run: %s\n", d.Name, d.Cannot)
			continue
		}
		fmt.Fprintf(&b, "%s: %s\n", d.Name, strings.Join(d.Faults, "; "))
		felt := slices.DeleteFunc(slices.Clone(d.Figures), func(f Figure) bool { return f.Why == "" })
		if d.Outage != "" {
			fmt.Fprintf(&b, "  OUTAGE: %s\n", d.Outage)
		} else if len(felt) == 0 {
			fmt.Fprintln(&b, "  no probe is expected to notice")
		}
		for _, f := range felt {
			cells := f.Cells()
			if f.Predicted > 0 {
				cells[0] = "up to " + cells[0]
			}
			fmt.Fprintf(&b, "  %s\t%s\tbudget %s\t%s\n", f.Measure.Title(), cells[0], cells[2], f.Why)
		}
	}
	return b.String()
}

// Text formats the results, next to those of an older report if there is one.
func (r Report) Text(older *Report) string {
	var b plain.Table
	row := func(title string, cells [4]string, before func() string) {
		if fmt.Fprintf(&b, "  %s\t%s", title, strings.Join(cells[:], "\t")); older != nil {
			fmt.Fprintf(&b, "\t%s", before())
		}
		fmt.Fprintln(&b)
	}
	for _, d := range r.Drills {
		fmt.Fprintf(&b, "\n%s %s: %s\n", d.Name, d.Verdict, strings.Join(d.Faults, "; "))
		row("", [4]string{"PREDICTED", "MEASURED", "BUDGET", "ON RECOVERY"}, func() string { return "BEFORE" })
		for _, f := range d.Figures {
			row(f.Measure.Title(), f.Cells(), func() string { return older.Before(d.Name, f.Measure) })
		}
		for _, line := range slices.Concat([]string{d.Summary()}, d.Notes, d.Problems) {
			fmt.Fprintf(&b, "  %s\n", line)
		}
	}
	return b.String()
}

// Summary describes the results that the figures do not show.
func (d Drill) Summary() string {
	all, failed := 0, 0
	for _, l := range d.Lanes {
		if strings.HasSuffix(l.Name, "reads") || strings.HasSuffix(l.Name, "writes") {
			all, failed = all+l.Requests, failed+len(l.Failed)
		}
	}
	text := fmt.Sprintf("held for %s; %d of %d reads and writes from %s failed", Short(d.Held), failed, all, d.From)
	if d.Writes != nil {
		text += "; " + d.Writes.String()
	}
	if c := d.Crowded; c != nil && c.Percent >= pressureThreshold && slices.ContainsFunc(d.Figures, Figure.Exceeded) {
		text += fmt.Sprintf("; processes on %s waited for CPU %d %% of the time, which predictions do not account for", c.Host, c.Percent)
	}
	return text
}

// JUnit formats the report for CI servers.
func (r Report) JUnit() ([]byte, error) {
	type failure struct {
		Message string `xml:"message,attr"`
	}
	type testcase struct {
		Name    string   `xml:"name,attr"`
		Class   string   `xml:"classname,attr"`
		Time    float64  `xml:"time,attr"`
		Failure *failure `xml:"failure"`
		Skipped *failure `xml:"skipped"`
		Out     string   `xml:"system-out"`
	}
	suite := struct {
		XMLName  xml.Name   `xml:"testsuite"`
		Name     string     `xml:"name,attr"`
		Tests    int        `xml:"tests,attr"`
		Failures int        `xml:"failures,attr"`
		Skipped  int        `xml:"skipped,attr,omitempty"`
		Cases    []testcase `xml:"testcase"`
	}{Name: "drills of " + r.Cluster, Tests: len(r.Drills) + len(r.NotRun)}
	for _, d := range r.Drills {
		c := testcase{Name: d.Name, Class: r.Cluster, Time: d.Took.Duration().Seconds(), Out: Report{Drills: []Drill{d}}.Text(nil)}
		if d.Verdict != Passed {
			c.Failure = &failure{strings.Join(d.Problems, "; ")}
			suite.Failures++
		}
		suite.Cases = append(suite.Cases, c)
	}
	for _, d := range r.NotRun {
		c := testcase{Name: d.Name, Class: r.Cluster}
		if d.Failed {
			c.Failure = &failure{d.Why}
			suite.Failures++
		} else {
			c.Skipped = &failure{d.Why}
			suite.Skipped++
		}
		suite.Cases = append(suite.Cases, c)
	}
	text, err := xml.MarshalIndent(suite, "", "  ")
	return slices.Concat([]byte(xml.Header), text, []byte("\n")), err
}
