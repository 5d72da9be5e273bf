package verify

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lb/lint"
)

// most is the time limit of a check. HAProxy resolves names during it.
const most = 10 * time.Second

// find looks for a binary on the PATH, and in the sbin directories that ordinary users' PATH lacks.
func find(name string) (string, bool) {
	for _, at := range []string{name, "/usr/sbin/" + name, "/usr/local/sbin/" + name} {
		if p, err := exec.LookPath(at); err == nil {
			return p, true
		}
	}
	return "", false
}

// Run has the load balancer's own binary check a configuration. It returns a one-line summary, and the diagnostics as findings.
func Run(ctx context.Context, c lint.Config) (asked string, found lint.Findings) {
	program, there := find(c.Kind)
	text, whole := c.Checked()
	switch code := c.Code(); {
	case !there:
		return c.Kind + " is not installed here, so its own check was skipped", nil
	case code != "":
		return fmt.Sprintf("%s's own check was skipped: it would run the code in %s", c.Kind, code), nil
	case !whole:
		return c.Kind + "'s own check was skipped: this is a partial configuration", nil
	}
	dir, err := os.MkdirTemp("", "quorate-lb-")
	if err != nil {
		return fmt.Sprintf("%s's own check was skipped: %v", c.Kind, err), nil
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "config")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		return fmt.Sprintf("%s's own check was skipped: %v", c.Kind, err), nil
	}
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	run := func(args ...string) (string, bool) {
		cmd := exec.CommandContext(ctx, program, args...)
		cmd.Dir, cmd.WaitDelay = filepath.Dir(c.Given[0]), time.Second
		out, err := cmd.CombinedOutput()
		return string(out), err != nil
	}
	version, _ := run("-v")
	out, failed := run(arguments(c.Kind, dir, file)...)
	if failed && strings.Contains(out, `unknown directive "stream"`) { // stream is a dynamic module
		out, failed = run(arguments(c.Kind, dir, file, "load_module modules/ngx_stream_module.so;")...)
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Sprintf("%s's own check did not finish within %v", c.Kind, most), nil
	}
	answer := lint.Answer{Version: version, Output: out, Failed: failed, Away: true}
	return lint.Heard(c.Kind, answer, func(at string, line int) (string, int) {
		if at != file {
			return at, line
		}
		return c.Place(line)
	})
}

func arguments(kind, dir, file string, first ...string) []string {
	switch kind {
	case "nginx":
		settings := strings.Join(first, " ") + "pid " + dir + "/pid; error_log stderr;"
		return []string{"-t", "-g", settings, "-c", file}
	case "keepalived":
		return []string{"-t", "-f", file}
	}
	return []string{"-c", "-f", file}
}
