package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
)

// event is a line of go test -json (see go doc test2json).
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// summary counts the tests of one command.
type summary struct {
	out                               io.Writer
	passed, failed, skipped, packages int
	output                            map[string]string // of tests that are still running
	explained                         map[string]bool   // tests and packages with a failed subtest, which is counted in their place
	first                             string            // the end of the first failed test's output
}

func (s *summary) read(r io.Reader) {
	for lines := bufio.NewReader(r); ; {
		line, err := lines.ReadBytes('\n')
		if len(line) == 0 && err != nil {
			return
		}
		var e event
		if json.Unmarshal(line, &e) != nil {
			fmt.Fprintf(s.out, "%s", line)
			continue
		}
		switch e.Action {
		case "output", "build-output":
			if e.Action == "build-output" || e.Test == "" && isResult(e.Output) || strings.HasPrefix(e.Output, "e2e: ") {
				fmt.Fprint(s.out, e.Output)
			} else {
				s.output[e.Package+" "+e.Test] += e.Output
			}
		case "pass", "fail", "skip":
			s.end(e)
		}
	}
}

// end counts a test or a package that has ended.
func (s *summary) end(e event) {
	key := e.Package + " " + e.Test
	if e.Test == "" {
		s.packages++
	}
	switch {
	case e.Action == "fail":
		s.fail(e, key)
	case e.Test == "":
	case e.Action == "skip":
		s.skipped++
	default:
		s.passed++
	}
	delete(s.output, key)
}

func (s *summary) fail(e event, key string) {
	if !s.explained[key] {
		s.failed++
	}
	if s.first == "" && e.Test != "" {
		s.first = "\nthe first failure, " + e.Test + ", ended with:\n" + lastLines(s.output[key])
	}
	s.explained[e.Package+" "] = true
	for parent := path.Dir(e.Test); parent != "."; parent = path.Dir(parent) {
		s.explained[e.Package+" "+parent] = true
	}
	// After a panic or a timeout, the package's failure also has the output of the tests that never ended.
	for _, k := range slices.Sorted(maps.Keys(s.output)) {
		if k == key || e.Test == "" && strings.HasPrefix(k, key) {
			fmt.Fprint(s.out, s.output[k])
		}
	}
}

// lastLines returns the end of a test's output before its diagnostics, with long lines cut short.
func lastLines(output string) (out string) {
	output, _, _ = strings.Cut(output, "diagnostics:\n")
	lines := strings.Split(strings.TrimSpace(output), "\n")
	for _, line := range lines[max(0, len(lines)-12):] {
		out += fmt.Sprintf("  %.200s\n", strings.TrimSpace(line))
	}
	return out
}

// isResult reports whether a line of a package's output tells how the package ended.
func isResult(line string) bool {
	return strings.HasPrefix(line, "ok  ") || strings.HasPrefix(line, "FAIL") || strings.HasPrefix(line, "panic:")
}
