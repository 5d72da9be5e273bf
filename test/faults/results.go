package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/node/host"
)

// result is one trial.
type result struct {
	Build                string // digest of the binaries under test
	At                   time.Time
	Load                 string // the machine's, when the trial ended
	Kind, Fault, Victim  string
	Run                  int
	Held                 float64 // seconds
	Rows                 []row
	Controllers, Leading int      // how many ran, and how many of them kept their leadership
	NotReady             []string // nodes other than the victim's that were not Ready at any time
}

// row is what one client experienced.
type row struct {
	Path, Client           string
	Requests, Failed, Slow int     // Slow: succeeded after more than a second
	Longest, Gap, GapAt    float64 // seconds
	Failing                float64 // seconds: the longest period in which some requests failed
	First                  string  // the first failure
}

// rowOf summarizes the requests of a period.
func rowOf(path, client string, s *traffic.Series, from, to time.Time) row {
	st := s.Stats(from, to)
	return row{Path: path, Client: client, Requests: st.Responses + st.Cut + st.Failed, Failed: st.Cut + st.Failed,
		Slow: st.Slow, Longest: st.Slowest.Seconds(), Gap: st.Gap.Seconds(), GapAt: st.GapAt.Seconds(),
		Failing: s.LongestFailure(from.Sub(s.Epoch), to.Sub(s.Epoch)).Seconds(), First: cmp.Or(st.First, errors.New("")).Error()}
}

// results are all trials of the binaries under test. The file also keeps those of other binaries.
type results struct {
	path, plot, build string
	all               []result
}

func openResults(path, plot, quorate string) (*results, error) {
	binary, err := os.ReadFile(quorate)
	lb, lbErr := os.ReadFile(filepath.Join(filepath.Dir(quorate), "quorate-lb"))
	if err := errors.Join(err, lbErr); err != nil {
		return nil, err
	}
	rs := &results{path: path, plot: plot, build: host.Sum(append(binary, lb...))[:12]}
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for line := range bytes.Lines(text) {
		var r result
		if json.Unmarshal(line, &r) == nil && r.Build == rs.build { // the trial of a truncated line is repeated
			rs.all = append(rs.all, r)
		}
	}
	return rs, nil
}

func (rs *results) has(kind, fault, victim string, run int) bool {
	return slices.ContainsFunc(rs.all, func(r result) bool { return r.Kind == kind && r.Fault == fault && r.Victim == victim && r.Run == run })
}

// add saves a trial immediately.
func (rs *results) add(r result) error {
	load, _ := os.ReadFile("/proc/loadavg")
	r.Build, r.At, r.Load = rs.build, time.Now().UTC(), string(load[:min(len(load), 14)])
	rs.all = append(rs.all, r)
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(rs.path), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(rs.path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	// Start a new line, in case the last one was truncated.
	_, err = f.Write(append(append([]byte("\n"), text...), '\n'))
	fmt.Fprint(os.Stderr, summary([]result{r}), podSummary([]result{r}))
	return errors.Join(err, f.Close())
}

// report prints the tables, and draws the plot.
func (rs *results) report(to io.Writer) error {
	if len(rs.all) == 0 {
		return nil
	}
	fmt.Fprintln(to, summary(rs.all))
	fmt.Fprintln(to, podSummary(rs.all))
	fmt.Fprint(to, table(rs.all))
	if rs.plot == "" {
		return nil
	}
	return os.WriteFile(rs.plot, []byte(plot(rs.all)), 0o644)
}
