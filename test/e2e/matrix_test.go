//go:build lab

package e2e

import (
	"regexp"
	"strings"
	"testing"

	"quorate.dev/quorate/test/e2e/schedule"
)

var (
	tableStart     = regexp.MustCompile(`(?m)^\| (.*) \|\n\|[-|]+\n((?:\|.*\n)+)`)
	namedScenarios = regexp.MustCompile(`<!-- scenarios: ([a-z0-9 -]+) -->`)
)

// TestSupportMatrix requires a pass for everything that the support matrix calls tested. It reads the committed record, so that a
// scenario that has just failed can be run again. make release warns of passes that are older than the code.
func TestSupportMatrix(t *testing.T) {
	record := "\n" + sh(t, string(repository), `git show "HEAD:$0"`, schedule.RecordFile)
	claims := testedCells(file(t, string(repository)+"/docs/support-matrix.md"))
	if len(claims) < 20 {
		t.Fatalf("found only %d claims; have the tables' headings changed?", len(claims))
	}

	for _, cell := range claims {
		named := namedScenarios.FindStringSubmatch(cell)
		if named == nil {
			if !strings.HasPrefix(cell, "Manually") {
				t.Errorf("this claim names no scenario: %s", cell)
			}
			continue
		}

		for name := range strings.FieldsSeq(named[1]) {
			if !strings.Contains(record, "\n"+name+" ") {
				t.Errorf("%s has no recorded pass, and this claim rests on it: %s", name, cell)
			}
		}
	}
}

// testedCells returns the cells that say what is tested. They are all in the second column.
func testedCells(page string) []string {
	var cells []string
	for _, table := range tableStart.FindAllStringSubmatch(page, -1) {
		heading := strings.Split(table[1], " | ")[1]
		for row := range strings.Lines(table[2]) {
			cell := strings.TrimSpace(strings.Split(row, "|")[2])
			isTestedVersion := heading == "Status" && !strings.HasPrefix(cell, "Untested")
			if isTestedVersion || heading == "Tested" && cell != "" {
				cells = append(cells, cell)
			}
		}
	}
	return cells
}
