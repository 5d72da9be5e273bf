package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// TestPodSummary checks that one bad trial shows, and that a connection that was never reset does not look as if it was.
func TestPodSummary(t *testing.T) {
	var all []result
	for i, reset := range []float64{1, 1.2, 13} {
		all = append(all, result{Kind: "builtin", Fault: faults[0].title, Victim: "leader", Held: 13, Controllers: 1, Leading: 1 - i/2,
			Rows: []row{{Path: pods, Client: watchReset, Gap: reset}, {Path: pods, Client: controller, Requests: 6, Failed: i}}})
	}
	if got, want := podSummary(all), "| – | – | 1.2 (over 13) | – | 3 of 18 | 2 of 3 |"; !strings.Contains(got, want) {
		t.Errorf("no %q in\n%s", want, got)
	}
}

// TestResumes checks that trials are saved as they end, and not repeated for the same binaries.
func TestResumes(t *testing.T) {
	dir := t.TempDir()
	program := filepath.Join(dir, "quorate")
	write := func(path, text string) {
		t.Helper()
		testenv.WriteFile(t, path, text, 0o600)
	}
	write(program, "a")
	write(filepath.Join(dir, "quorate-lb"), "b")
	open := func() *results {
		t.Helper()
		rs, err := openResults(filepath.Join(dir, "out", "faults.jsonl"), filepath.Join(dir, "plot.svg"), program)
		if err != nil {
			t.Fatal(err)
		}
		return rs
	}
	f := faults[0]
	rs := open()
	for i, gap := range []float64{0.5, 1.5} {
		r := result{Kind: "builtin", Fault: f.title, Victim: "leader", Run: i, Rows: []row{
			{Path: controlPlaneLB, Client: reads, Gap: gap, Failed: 1}, {Path: workerLB, Client: reads, Gap: gap + 1, Failed: 2}}}
		if err := rs.add(r); err != nil {
			t.Fatal(err)
		}
	}
	// The machine went down in the middle of a third.
	path := filepath.Join(dir, "out", "faults.jsonl")
	text := testenv.ReadFile(t, path)
	write(path, string(text)+`{"Build":"`)
	rs = open()
	if !rs.has("builtin", f.title, "leader", 1) || rs.has("builtin", f.title, "leader", 2) || rs.has("nginx", f.title, "leader", 0) {
		t.Errorf("%+v", rs.all)
	}
	var out strings.Builder
	if err := rs.report(&out); err != nil {
		t.Fatal(err)
	}
	// Two load balancers: failures add up, the longer gap counts; the median of two trials.
	if want := "| " + f.title + " | leader | builtin | 0 / 0 | 3 | 2.0 |"; !strings.Contains(out.String(), want) {
		t.Errorf("no %q in\n%s", want, out.String())
	}
	svg, err := os.ReadFile(filepath.Join(dir, "plot.svg"))
	if err != nil || !strings.Contains(string(svg), "all packets dropped, leader, builtin") {
		t.Errorf("%s, %v", svg, err)
	}
	write(program, "another build")
	if rs := open(); len(rs.all) != 0 {
		t.Errorf("trials of another build count: %+v", rs.all)
	}
}
