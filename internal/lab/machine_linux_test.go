package lab

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/util/testenv"
)

// TestOrder sends commands to a fake QEMU monitor that sends a greeting, interleaves events and returns errors.
func TestOrder(t *testing.T) {
	old := stateRoot
	stateRoot = t.TempDir()
	defer func() { stateRoot = old }()
	l := &Lab{Name: "x"}
	if err := os.MkdirAll(l.hostDir("cp1"), 0o755); err != nil {
		t.Fatal(err)
	}
	heard := make(chan string, 10)
	testenv.Serve(t, "unix", l.monitor("cp1"), func(conn net.Conn) {
		fmt.Fprintln(conn, `{"QMP": {"version": {}, "capabilities": ["oob"]}}`)
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			heard <- lines.Text()
			fmt.Fprintln(conn, `{"timestamp": {"seconds": 1}, "event": "STOP"}`)
			if strings.Contains(lines.Text(), "nonsense") {
				fmt.Fprintln(conn, `{"error": {"class": "CommandNotFound", "desc": "The command nonsense has not been found"}}`)
			} else {
				fmt.Fprintln(conn, `{"return": {}}`)
			}
		}
	})
	if err := l.order("cp1", "stop"); err != nil {
		t.Error(err)
	}
	if a, b := <-heard, <-heard; a != `{"execute":"qmp_capabilities"}` || b != `{"execute":"stop"}` {
		t.Errorf("it was told %s and %s", a, b)
	}
	if err := l.order("cp1", "nonsense"); err == nil || !strings.Contains(err.Error(), "has not been found") {
		t.Errorf("it refuses, and the error is %v", err)
	}
	if err := l.order("cp2", "stop"); err == nil {
		t.Error("there is no cp2, and no error")
	}
}

// TestSpeaks checks that a guest counts as booted only if it prints its kernel version in time.
func TestSpeaks(t *testing.T) {
	for script, want := range map[string]bool{"echo '[    0.000000] Linux version 6.1'; exit 1": true, "echo SeaBIOS": false} {
		if got := speaks(t.Context(), time.Hour, "sh", "-c", script); got != want {
			t.Errorf("%s: %v", script, got)
		}
	}
	if speaks(t.Context(), 10*time.Millisecond, "sleep", "infinity") {
		t.Error("a silent guest counts")
	}
	// This one hangs after its first line. A busy machine needs longer to get that far.
	for limit := 50 * time.Millisecond; !speaks(t.Context(), limit, "sh", "-c", "echo 'Linux version 6.1'; exec sleep infinity"); limit *= 3 {
		if limit > time.Minute {
			t.Fatal("a guest that hangs after naming its kernel does not count")
		}
	}
}

// TestShellWords checks that a shell parses the quoted string into the original arguments.
func TestShellWords(t *testing.T) {
	out, err := exec.Command("sh", "-c", shellWords([]string{"printf", "<%s>", "it's", "", "a  b", "$HOME", "\n`x`\\"})).Output()
	if want := "<it's><><a  b><$HOME><\n`x`\\>"; err != nil || string(out) != want {
		t.Errorf("%q, %v; want %q", out, err, want)
	}
}
