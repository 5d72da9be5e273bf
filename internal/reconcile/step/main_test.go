package step_test

import (
	"os"
	"runtime/debug"
	"testing"

	"quorate.dev/quorate/internal/util/goldentest"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(800) // thousands of small plans
	os.Exit(m.Run())
}

func golden(t *testing.T, name, got string) {
	t.Helper()
	goldentest.Check(t, "testdata/"+name+".txt", got)
}
