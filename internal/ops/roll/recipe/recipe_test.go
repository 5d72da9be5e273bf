package recipe

import (
	"os/exec"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/shelltest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestScripts(t *testing.T) {
	shelltest.Check(t, lists.Map(all, Recipe.Print)...)
}

// Each recipe has its cases in testdata, and runs on a temporary root with stand-in commands.
func TestRecipes(t *testing.T) {
	for _, r := range all {
		t.Run(r.Name, func(t *testing.T) {
			t.Parallel()
			cmd := exec.Command(testenv.Binary(t, "dash"), "testdata/host.sh", t.TempDir(), r.Name)
			cmd.Stdin = strings.NewReader(r.Print())
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}

func TestNotesMentionDiversions(t *testing.T) {
	for _, r := range all {
		notes := strings.Join(r.Notes(&goal.Goal{}), "\n")
		if strings.Contains(notes, "dpkg-divert") != (r.Name == "containerd-2") {
			t.Errorf("%s: %s", r.Name, notes)
		}
	}
}
