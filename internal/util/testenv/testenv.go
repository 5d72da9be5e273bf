// Package testenv lets a test declare what it needs from the machine. If that is missing, the test is skipped with the reason, or fails
// if QUORATE_TEST_STRICT=1, as in `make test`. It also has the helpers that the tests of many packages share. Only tests import it.
package testenv

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
)

// Missing ends a test that cannot run on this machine. The text names what it needs.
func Missing(t testing.TB, format string, args ...any) {
	t.Helper()
	reason := "this test needs " + fmt.Sprintf(format, args...)
	if os.Getenv("QUORATE_TEST_STRICT") == "1" {
		t.Fatal(reason + " (QUORATE_TEST_STRICT=1 does not allow skipping it)")
	} else {
		t.Skip(reason)
	}
}

// Root requires that the test runs as root.
func Root(t testing.TB) {
	t.Helper()
	if os.Geteuid() != 0 {
		Missing(t, "root")
	}
}

// Binary requires a binary, given by name or absolute path, and returns its path. It also searches /usr/sbin, which is not on the PATH of
// ordinary users.
func Binary(t testing.TB, name string) string {
	t.Helper()
	for _, candidate := range []string{name, "/usr/sbin/" + name} {
		if path, err := exec.LookPath(candidate); err == nil {
			return path
		}
	}
	Missing(t, "%s: see `make setup`", name)
	return ""
}

// Command requires that a command succeeds: root in a container, for example, may not mount file systems.
func Command(t testing.TB, name string, args ...string) {
	t.Helper()
	cmd := exec.Command(Binary(t, name), args...)
	if out, err := cmd.CombinedOutput(); err != nil {
		Missing(t, "a machine where `%s` works: %v: %s", cmd, err, out)
	}
}

// Slow skips the test under `go test -short`. The text says what takes the time.
func Slow(t testing.TB, why string) {
	t.Helper()
	if testing.Short() {
		Missing(t, "a run without -short: it %s", why)
	}
}
