//go:build lab

package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/util/testenv"
)

// countRun is the part of a script that lets rollLeft count its runs.
const countRun = "printf x >>/root/runs\n"

// testRoll rolls over the two workers of a created cluster. Each case starts without a roll or a cordon, even if the previous one failed.
func testRoll(t *testing.T, c *cluster) {
	for _, part := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"arguments", c.rollPassesArguments},
		{"script-fails", c.rollStopsAtFailedScript},
		{"check-and-pause", c.rollChecksAndPauses},
		{"managed-file", c.rollNoticesManagedFile},
		{"killed", c.rollResumesInEachPhase},
		{"host-lost", c.rollStopsAtLostHost},
	} {
		for _, h := range c.workers() {
			c.on(t, h, ": >/root/runs")
		}
		t.Setenv("XDG_STATE_HOME", t.TempDir())
		if !t.Run(part.name, part.run) {
			c.power(t, "w1", true)
			c.roll(t, "--abandon")
			c.kubectl(t, "cp1", "uncordon", "w1", "w2")
			c.settles(t)
		}
	}
	c.nothingToDo(t)
}

func (c *cluster) roll(t *testing.T, args ...string) result {
	t.Helper()
	return run(t, c.dir, append([]string{"roll", "--yes", "-f", filepath.Base(c.File)}, args...)...)
}

func (c *cluster) cordonedAre(t *testing.T, want string) {
	t.Helper()
	got := c.kubectl(t, "cp1", "get", "nodes", "--field-selector=spec.unschedulable=true", "-o", "jsonpath={.items[*].metadata.name}")
	if got != want {
		t.Errorf("the cordoned nodes are %q, want %q", got, want)
	}
}

// rollLeft checks how often the script has run on each worker, and which nodes are cordoned.
func (c *cluster) rollLeft(t *testing.T, w1, w2 int, cordoned string) {
	t.Helper()
	for h, want := range map[string]int{"w1": w1, "w2": w2} {
		if got := len(c.on(t, h, "cat /root/runs")); got != want {
			t.Errorf("the script ran %d times on %s, want %d", got, h, want)
		}
	}
	c.cordonedAre(t, cordoned)
}

// rollKeptOutput checks that this machine has a copy of what the script printed on a host.
func rollKeptOutput(t *testing.T, host, text string) {
	t.Helper()
	if logs := sh(t, os.Getenv("XDG_STATE_HOME"), `find . -name "$0.*.log" -exec cat {} +`, host); !strings.Contains(logs, text) {
		t.Errorf("the output of %s lacks %q: %q", host, text, logs)
	}
}

const readBootID = "cat /proc/sys/kernel/random/boot_id"

func (c *cluster) awaitShutdown(t *testing.T, host, bootID string) {
	t.Helper()
	eventually(t, host+" goes down", func() error {
		if now, _ := c.try(t.Context(), host, readBootID); now == bootID {
			return errors.New("it has the same boot ID")
		}
		return nil
	})
}

// reachesStep waits for a kind of step to start on a host.
func (r *running) reachesStep(t *testing.T, kind, host string) {
	t.Helper()
	if !r.until(func(ev engine.Event) bool { return len(steps{ev}.at(engine.StepRun, kind+" "+host)) > 0 }) {
		t.Fatalf("no step %s started on %s: exit %d\n%s%s", kind, host, r.end(), timeline(r.seen), said(r))
	}
}

// rollPassesArguments uses a node that is already cordoned, and a script that asks for no reboot.
func (c *cluster) rollPassesArguments(t *testing.T) {
	args := []string{"two words", "", `'"\`, "$(echo a)", "`echo b`", "${HOME}", "%n", ";", "*", "--yes", "two\nlines\n", "é"}
	testenv.WriteFile(t, filepath.Join(c.dir, "my script"), "#!/bin/sh\n"+countRun+"cat <<'EOF'\n$HOME %h\nEOF\nprintf '<%s>' \"$@\"", 0o644)
	boot := c.on(t, "w2", readBootID)
	c.kubectl(t, "cp1", "cordon", "w2")
	c.roll(t, "w2", "--run", "my script", "--dry-run").want(t, 2)
	c.roll(t, append([]string{"w2", "--run", "my script", "--reboot", "if-needed", "--"}, args...)...).want(t, 0)
	c.rollLeft(t, 0, 1, "w2")
	rollKeptOutput(t, "w2", "$HOME %h\n<"+strings.Join(args, "><")+">")
	if c.on(t, "w2", readBootID) != boot {
		t.Error("w2 was rebooted")
	}
	c.kubectl(t, "cp1", "uncordon", "w2")
}

func (c *cluster) rollStopsAtFailedScript(t *testing.T) {
	for range 2 {
		c.roll(t, "w1", "w2", "--command", countRun+"echo halfway >&2; exit 7").want(t, 1).says(t, "exited with 7", "stays cordoned")
		c.rollLeft(t, 1, 0, "w1")
	}
	rollKeptOutput(t, "w1", "halfway")
	run(t, c.dir, "status", "-f", c.File).says(t, "a roll is unfinished")
	c.roll(t, "w1", "w2", "--command", countRun).want(t, 3).says(t, "another roll is unfinished")
	c.roll(t, "w1", "w2", "--command", countRun, "--retry").want(t, 0)
	c.rollLeft(t, 2, 1, "")
}

func (c *cluster) rollChecksAndPauses(t *testing.T) {
	// The lab's hosts and this machine have the same architecture.
	kubectl, err := os.OpenFile(filepath.Join(c.dir, "kubectl"), os.O_CREATE|os.O_WRONLY, 0o755)
	testenv.Check(t, err)
	err = c.Exec(t.Context(), "cp1", []string{"cat", "/opt/quorate/bin/kubectl"}, nil, kubectl, os.Stderr)
	testenv.Check(t, errors.Join(err, kubectl.Close()))
	const check = `--check=cat rebuilt && ./kubectl --cache-dir=cache get node "$QUORATE_NODE" -o name >>checked`
	roll := func(args ...string) result {
		return c.roll(t, append([]string{"--role", "worker", "--command", countRun, check}, args...)...)
	}
	roll("--check-timeout=1s").want(t, 1).says(t, "the check did not pass for w1")
	c.rollLeft(t, 1, 0, "w1")
	sh(t, c.dir, "touch rebuilt")
	roll("--check-timeout=30s", "--pause-after-first").want(t, 3).says(t, "paused after w1")
	c.rollLeft(t, 1, 0, "")
	roll("--check-timeout=30s").want(t, 0)
	c.rollLeft(t, 1, 1, "")
	if got := sh(t, c.dir, "cat checked"); got != "node/w1\nnode/w2" {
		t.Errorf("the check passed for %q", got)
	}
}

func (c *cluster) rollNoticesManagedFile(t *testing.T) {
	file := layout.Systemd().Kubelet.Config
	c.on(t, "w1", `cp -p "$1" /root/original`, file)
	defer c.on(t, "w1", `cp -p /root/original "$1"`, file)
	c.roll(t, "w1", "w2", "--command", countRun+`echo '# edited' >>`+file).want(t, 1).
		says(t, "something that quorate manages has changed")
	c.rollLeft(t, 1, 0, "w1")
	c.roll(t, "--abandon").want(t, 0).says(t, "w1 stays cordoned")
	c.cordonedAre(t, "w1")
	c.kubectl(t, "cp1", "uncordon", "w1")
}

// rollResumesInEachPhase gives every run an empty state directory, as on another machine. Only w1 asks for a reboot.
func (c *cluster) rollResumesInEachPhase(t *testing.T) {
	args := []string{"w1", "w2", "--reboot", "if-needed", "--check", `sleep 1; echo "$QUORATE_HOST" >>resumed`,
		"--command", countRun + `[ "$(uname -n)" = w2 ] || { sleep 5; touch /run/reboot-required; }`}
	boot := c.on(t, "w1", readBootID)
	for _, phase := range []string{"drain", "script", "reboot", "verify", "uncordon", "check"} {
		r := c.beginTo(t, slices.Concat([]string{"roll"}, args)...)
		r.reachesStep(t, phase, "w1")
		switch phase {
		case "script":
			c.awaitScript(t, "the script has started", "w1", "test -s /root/runs")
		case "reboot":
			c.awaitShutdown(t, "w1", boot)
		case "verify":
			boot = c.on(t, "w1", readBootID)
		}
		r.kill()
		r.end()
		t.Setenv("XDG_STATE_HOME", t.TempDir())
	}
	c.roll(t, args...).want(t, 0)
	c.rollLeft(t, 1, 1, "")
	if c.on(t, "w1", readBootID) != boot {
		t.Error("w1 was rebooted twice")
	}
	if got := sh(t, c.dir, "uniq resumed"); got != "w1\nw2" {
		t.Errorf("the check passed for %q", got)
	}
}

func (c *cluster) rollStopsAtLostHost(t *testing.T) {
	args := []string{"w1", "w2", "--reboot", "if-needed", "--command", countRun + `[ "$(uname -n)" = w2 ] || touch /run/reboot-required`}
	boot := c.on(t, "w1", readBootID)
	r := c.beginTo(t, slices.Concat([]string{"roll", "--boot-timeout=20s"}, args)...)
	r.reachesStep(t, "reboot", "w1")
	c.awaitShutdown(t, "w1", boot)
	c.power(t, "w1", false)
	if code := r.end(); code != 1 || !strings.Contains(said(r), "did not come back within") {
		t.Errorf("exit %d\n%s", code, said(r))
	}
	c.power(t, "w1", true)
	c.rollLeft(t, 1, 0, "w1")
	c.roll(t, args...).want(t, 0)
	c.rollLeft(t, 1, 1, "")
}
