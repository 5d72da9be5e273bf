package coverage

import (
	"slices"
	"testing"
	"testing/fstest"

	"quorate.dev/quorate/internal/util/testenv"
)

func TestFiles(t *testing.T) {
	tree := fstest.MapFS{}
	for file, text := range map[string]string{
		"internal/roll/roll.go": `package roll
import r "quorate.dev/quorate/internal/remote"
func Run() { sh(r.Stop) }
func Abandon() { sh(r.Start) }`,
		"internal/remote/scripts.go": "package remote\nvar (\n//go:embed stop.sh\nstop string\n)\n//go:embed start.sh\nvar Start string",
		"internal/remote/table.go":   `package remote; var Stop = "set -e" + stop`,
		"internal/remote/stop.sh":    "",
		"internal/remote/start.sh":   "",
		table:                        "package e2e\nvar scenarios = []scenario{\n{\"roll\", testRoll},\n{\"undo\", testUndo},\n}",
		suite + "/roll_test.go":      "package e2e; func testRoll() { c.reboots() }",
		suite + "/helpers_test.go":   "package e2e; func (c *cluster) reboots() { list := c.hosts() }",
		suite + "/run_test.go":       "package e2e; func list() { print(scenarios) }",
		suite + "/undo_test.go":      "package e2e; func testUndo() {}",
	} {
		tree[file] = &fstest.MapFile{Data: []byte(text)}
	}
	ran := testenv.Must(parseProfile("mode: set\n" + module + "internal/roll/roll.go:3.12,3.26 1 1\n" +
		module + "internal/roll/roll.go:4.16,4.31 1 0\n"))

	store := Store(t.TempDir())
	testenv.Check(t, store.Write("roll", testenv.Must(NewIndex(tree)).Files("roll", ran)))
	want := []string{"internal/remote/scripts.go", "internal/remote/stop.sh", "internal/remote/table.go", "internal/roll/roll.go",
		suite + "/helpers_test.go", suite + "/roll_test.go", suite + "/run_test.go"}
	if got := testenv.Must(store.Read("roll")); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := testenv.Must(store.Read("undo")); got != nil {
		t.Errorf("got %q for a scenario that was not measured", got)
	}
}
