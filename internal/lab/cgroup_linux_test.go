package lab

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/util/testenv"
)

// freeze freezes those of the groups that have a freezer, in cgroup v1 or v2, and waits until that has taken effect.
func freeze(t *testing.T, dirs ...string) {
	t.Helper()
	frozen := 0
	for _, f := range []struct{ control, value, state, want string }{
		{"cgroup.freeze", "1", "cgroup.events", "frozen 1"}, // v2 first: a process that v1 has frozen never gets there
		{"freezer.state", "FROZEN", "freezer.state", "FROZEN"},
	} {
		for _, dir := range dirs {
			if _, err := os.Stat(filepath.Join(dir, f.control)); err != nil {
				continue
			}
			if err := os.WriteFile(filepath.Join(dir, f.control), []byte(f.value), 0); err != nil {
				t.Fatal(err)
			}
			if !waitUntil(time.Minute, func() bool {
				state, _ := os.ReadFile(filepath.Join(dir, f.state))
				return strings.Contains(string(state), f.want)
			}) {
				t.Fatalf("%s does not freeze", dir)
			}
			frozen++
		}
	}
	if frozen == 0 {
		testenv.Missing(t, "a cgroup freezer")
	}
}

// freezeProcess moves a process to a new group below each of the groups and freezes those, like a paused container.
func freezeProcess(t *testing.T, pid int, groups []string) {
	t.Helper()
	var paused []string
	for _, group := range groups {
		dir := filepath.Join(group, "paused")
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "cgroup.procs"), []byte(strconv.Itoa(pid)), 0); err != nil {
			t.Fatal(err)
		}
		paused = append(paused, dir)
	}
	freeze(t, paused...)
}

func TestKillFrozenCgroups(t *testing.T) {
	testenv.Root(t)
	all, err := hierarchies()
	if err != nil {
		testenv.Missing(t, "cgroups: %v", err)
	}
	name := fmt.Sprint("quorate-test-", os.Getpid())
	t.Cleanup(func() { killCgroups(hostCgroups(name)) })
	for _, h := range all {
		if err := makeCgroup(h, filepath.Join(h.path, name)); err != nil {
			testenv.Missing(t, "writable cgroups: %v", err)
		}
	}
	cmd := exec.Command("sleep", "600")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Process.Kill()
	go cmd.Wait()
	groups := hostCgroups(name)
	freezeProcess(t, cmd.Process.Pid, groups)
	freeze(t, groups...) // a group stays frozen as long as its parent is
	if err := killCgroups(groups); err != nil {
		t.Fatal(err)
	}
	if left := hostCgroups(name); left != nil {
		t.Errorf("left: %v", left)
	}
}

func TestUnifiedHierarchy(t *testing.T) {
	const v1 = "net_cls /sys/fs/cgroup/net_cls cgroup rw,net_cls 0 0\n"
	for mounts, want := range map[string]bool{
		"cgroup2 /sys/fs/cgroup cgroup2 rw 0 0\n" + v1:         true,
		"cgroup2 /sys/fs/cgroup/unified cgroup2 rw 0 0\n" + v1: false,
	} {
		if got := unified(testenv.Must(parseHierarchies(mounts))); got != want {
			t.Errorf("unified is %t for:\n%s", got, mounts)
		}
	}
}
