package internal_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

// TestOnlyApplyRunsTheEngine keeps the safety checks on the operation: everything above the engine must go through ops/apply.
func TestOnlyApplyRunsTheEngine(t *testing.T) {
	runs := regexp.MustCompile(`(?i)\b(e|engine)\.Apply(Targets)?\(`)
	var callers []string
	for _, p := range packages(t) {
		if groupOf(p.ImportPath) == "reconcile" {
			continue
		}
		for _, name := range p.GoFiles {
			if text, err := os.ReadFile(filepath.Join(p.Dir, name)); err != nil || runs.Match(text) {
				callers = append(callers, p.name()+"/"+name)
			}
		}
	}
	if want := []string{"internal/ops/apply/apply.go"}; !slices.Equal(callers, want) {
		t.Errorf("the engine is run by %v, want %v", callers, want)
	}
}
