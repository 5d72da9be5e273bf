package nodes

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

func TestOnlyEmptySandboxDirectoriesAreRemoved(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"namespace-dev-left/dev", "namespace-dev-used/dev/pts", "other/dev"} {
		testenv.Check(t, os.MkdirAll(filepath.Join(dir, name), 0o700))
	}
	testenv.Check(t, os.Symlink("other", filepath.Join(dir, "namespace-dev-link")))
	testenv.Check(t, os.Symlink("absent", filepath.Join(dir, "namespace-dev-0")))

	script := string(testenv.ReadFile(t, "cleandirs.sh")) + `remove_sandbox_leftovers "$1"; cd "$1" && find * | LC_ALL=C sort`
	got := strings.Join(strings.Fields(string(testenv.Output(t, exec.Command("sh", "-c", script, "sh", dir)))), " ")

	const want = "namespace-dev-0 namespace-dev-link namespace-dev-used namespace-dev-used/dev namespace-dev-used/dev/pts other other/dev"
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
