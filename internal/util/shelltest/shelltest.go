// Package shelltest runs shellcheck on the scripts that quorate embeds.
//
// Most scripts are assembled from several files, and get their variables from Go. Only the assembled text shows whether every variable is
// set, so a package with such scripts passes them to Check in a test. A test in internal/ checks the files of all other packages.
package shelltest

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// excluded are the rules that do not apply.
var excluded = []string{
	"SC1007", // `a= b=` is how these scripts clear variables
	"SC2034", // shared files set variables that not every script uses
	"SC2174", // `mkdir -p -m` is meant to restrict only the last directory
	"SC3013", // `test -ef` is in POSIX.1-2024, and in dash and BusyBox
}

// Check runs shellcheck on assembled scripts. Any .sh file of the package that is part of none of them is checked on its own.
func Check(t testing.TB, scripts ...string) {
	t.Helper()
	CheckDir(t, ".", scripts...)
}

// CheckDir is Check for the package in another directory.
func CheckDir(t testing.TB, dir string, scripts ...string) {
	t.Helper()
	for i, script := range scripts {
		if slices.Index(scripts, script) < i {
			continue
		}
		if found := findings(t, script); found != "" {
			t.Errorf("shellcheck rejects script %d of %d:\n%s", i+1, len(scripts), found)
		}
	}
	for _, path := range testenv.Must(filepath.Glob(filepath.Join(dir, "*.sh"))) {
		file := string(testenv.ReadFile(t, path))
		if slices.ContainsFunc(scripts, func(script string) bool { return includes(script, file) }) {
			continue
		}
		if found := findings(t, file); found != "" {
			t.Errorf("shellcheck rejects %s; if it is part of a larger script, pass that to shelltest.Check:\n%s", path, found)
		}
	}
}

// variablePart matches what assembly may change in a file: comment lines, line breaks and @PLACEHOLDERS@.
var variablePart = regexp.MustCompile(`(?m)^\t*#.*|\n|@[A-Z_]+@`)

// includes reports whether a script contains all code of a file, in order.
func includes(script, file string) (found bool) {
	for _, code := range variablePart.Split(file, -1) {
		if _, script, found = strings.Cut(script, strings.TrimSpace(code)); !found {
			return false
		}
	}
	return true
}

// misspelled is the rule for an unset variable that resembles one that is set. Its level is only "info".
const misspelled = 2153

// findings returns shellcheck's errors and warnings, each with the offending line, or "" if there are none.
func findings(t testing.TB, script string) string {
	t.Helper()
	cmd := exec.Command(testenv.Binary(t, "shellcheck"), "--norc", "--shell=sh", "--format=json", "--enable=check-unassigned-uppercase",
		"--exclude="+strings.Join(excluded, ","), "-")
	cmd.Stdin = strings.NewReader(script)
	out, exit := cmd.CombinedOutput() // it exits with 1 for findings of any level
	var all []struct {
		Line, Code     int
		Level, Message string
	}
	if err := json.Unmarshal(out, &all); err != nil {
		t.Fatalf("run shellcheck: %v: %s", exit, out)
	}
	var report strings.Builder
	lines := strings.Split(script, "\n")
	for _, f := range all {
		if f.Level == "error" || f.Level == "warning" || f.Code == misspelled {
			fmt.Fprintf(&report, "SC%d: %s\n\t%s\n", f.Code, f.Message, strings.TrimSpace(lines[f.Line-1]))
		}
	}
	return report.String()
}
