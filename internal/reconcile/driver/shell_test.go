package driver_test

import (
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/shelltest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestShellcheck(t *testing.T) {
	// The recordings have the scripts exactly as hosts get them, including those in Go literals.
	var scripts []string
	for _, golden := range testenv.Must(filepath.Glob("testdata/*.txt")) {
		for section := range strings.SplitSeq(string(testenv.ReadFile(t, golden)), "\n-- ") {
			if title, text, _ := strings.Cut(section, "\n"); strings.HasPrefix(title, "script ") {
				scripts = append(scripts, text)
			}
		}
	}
	if len(scripts) == 0 {
		t.Fatal("the recordings have no scripts")
	}
	shelltest.Check(t, scripts...)
}
