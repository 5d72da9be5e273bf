package host

import (
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/shelltest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestOldHostAgreesWithMinSystemd(t *testing.T) {
	for _, v := range []int{208, 219, MinSystemd - 1, MinSystemd, 252} {
		script := fmt.Sprintf("systemctl() { echo 'systemd %d'; echo +PAM; }\n%sold_host", v, OldHost)
		if old := exec.Command("sh", "-c", script).Run() == nil; old != (v < MinSystemd) {
			t.Errorf("systemd %d counts as old: %t", v, old)
		}
	}
}

func TestUnitOnOldHost(t *testing.T) {
	const start = `shift 3; "$@" >/dev/null 2>&1 &`
	for _, c := range []struct{ run, state, limit, command, want string }{
		{start, "active", "0", "true", "exited 0 -"},
		{start, "active", "600", "exit 124", "exited 124 -"},
		{start, "active", "1", "exec sleep 600", "exited 124 timeout"},
		{"", "failed", "0", "true", "killed KILL signal"},
	} {
		old := shelltest.NewOldHost(t, map[string]string{"systemd-run": c.run,
			"systemctl": `[ $1 != show ] || echo ActiveState=` + c.state})
		frames := NewFrames()
		cmd := old.Command("sh", "-c", frames.Shell()+Safe+OldHost+unitScript, "sh", "x", string(old), c.limit,
			strconv.Itoa(len(c.command)), "no")
		cmd.Stdin = strings.NewReader(c.command)
		if got := testenv.Must(frames.Parse(testenv.Output(t, cmd))).Text("result"); got != c.want {
			t.Errorf("%s: got %q, want %q", c.command, got, c.want)
		}
	}
}
