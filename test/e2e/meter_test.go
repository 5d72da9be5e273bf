//go:build lab

package e2e

import (
	"os"
	"testing"

	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
	"quorate.dev/quorate/test/e2e/coverage"
	"quorate.dev/quorate/test/e2e/schedule"
)

const exercised = coverage.Store(repository + "/" + schedule.CoverageDir)

// meter measures which files a scenario exercises. A nil meter measures nothing.
type meter struct {
	index   *coverage.Index
	startup []coverage.Block // what every command runs, such as the definitions of all the other commands
}

func newMeter(t *testing.T) *meter {
	counters := t.TempDir()
	t.Setenv("GOCOVERDIR", counters)
	inFolder(t, ".", program, "version")
	return &meter{index: testenv.Must(coverage.NewIndex(os.DirFS(string(repository)))), startup: testenv.Must(coverage.Ran(counters))}
}

// start returns the function that ends a measurement. A scenario without a fixture may run other binaries than the suite's quorate, such
// as unit tests, so it stays unmeasured.
func (m *meter) start(t *testing.T, s scenario) (files func() []string) {
	if m == nil || s.needs == nil {
		return func() []string { return nil }
	}

	counters := t.TempDir()
	t.Setenv("GOCOVERDIR", counters)
	return func() []string {
		ran, err := coverage.Ran(counters)
		testenv.Check(t, err)
		return m.index.Files(s.name, lists.Without(ran, m.startup))
	}
}
