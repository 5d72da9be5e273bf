package lab

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Each host has its own cgroup in every hierarchy, which it sees as the root. Otherwise all hosts would share one /kubepods, and their
// kubelets would remove each other's pods.

// hierarchy is one mounted cgroup file system.
type hierarchy struct {
	path string
	v2   bool
}

func hierarchies() ([]hierarchy, error) {
	text, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		return nil, err
	}
	return parseHierarchies(string(text))
}

func parseHierarchies(mounts string) ([]hierarchy, error) {
	var all []hierarchy
	for line := range strings.Lines(mounts) {
		f := strings.Fields(line)
		if len(f) > 2 && f[2] == "cgroup2" && f[1] == "/sys/fs/cgroup" { // a VPN client may mount the v1 net_cls controller below it
			return []hierarchy{{f[1], true}}, nil
		}
		if len(f) > 2 && (f[2] == "cgroup" || f[2] == "cgroup2") && strings.HasPrefix(f[1], "/sys/fs/cgroup") {
			all = append(all, hierarchy{unescapeMount(f[1]), f[2] == "cgroup2"})
		}
	}
	if len(all) == 0 {
		return nil, errors.New("no cgroups are mounted under /sys/fs/cgroup")
	}
	return all, nil
}

// unified reports whether this machine has only cgroup v2.
func unified(all []hierarchy) bool { return len(all) == 1 && all[0].v2 }

// underSystemd reports whether systemd manages this machine, and therefore its cgroup tree.
func underSystemd() bool {
	_, err := os.Stat("/run/systemd/system")
	return err == nil
}

//go:embed entercgroups.sh
var enterScript string

//go:embed enterscope.sh
var scopeScript string

// enterCgroups creates the host's cgroups, and returns a command prefix that starts a process in them.
//
// With cgroup v2 under systemd, systemd-run creates a delegated scope. Elsewhere, a shell joins each group and then execs the command.
// Cgroup v2 without systemd is untested.
func enterCgroups(name string) ([]string, error) {
	all, err := hierarchies()
	if err != nil {
		return nil, fmt.Errorf("find cgroups: %w", err)
	}
	if unified(all) && underSystemd() {
		return []string{"sh", "-c", scopeScript, "sh", name + ".scope"}, nil
	}
	prefix := []string{"sh", "-ec", enterScript, "sh"}
	for _, h := range all {
		dir := filepath.Join(h.path, name)
		if err := makeCgroup(h, dir); err != nil {
			return nil, fmt.Errorf("create cgroup: %w", err)
		}
		prefix = append(prefix, filepath.Join(dir, "cgroup.procs"))
	}
	return append(prefix, "--"), nil
}

func makeCgroup(h hierarchy, dir string) error {
	if h.v2 {
		// Enable all controllers for child groups. In a hybrid setup, v2 has none.
		if names, err := os.ReadFile(filepath.Join(h.path, "cgroup.controllers")); err == nil {
			for _, c := range strings.Fields(string(names)) {
				err := os.WriteFile(filepath.Join(h.path, "cgroup.subtree_control"), []byte("+"+c), 0)
				if c == "memory" && errors.Is(err, unix.EBUSY) {
					return fmt.Errorf("the memory controller cannot be enabled while %s has processes, as in a container; "+
						"next: move them to a child cgroup, or use a physical or virtual machine", h.path)
				}
			}
		}
		return mkdirIfAbsent(dir)
	}
	if err := mkdirIfAbsent(dir); err != nil {
		return err
	}
	// A cpuset group accepts no processes until it has CPUs and memory nodes.
	for _, file := range []string{"cpuset.cpus", "cpuset.mems"} {
		value, err := os.ReadFile(filepath.Join(h.path, file))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, file), value, 0); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, "cgroup.clone_children"), []byte("1"), 0); err != nil {
			return err
		}
	}
	return nil
}

func mkdirIfAbsent(dir string) error {
	if err := os.Mkdir(dir, 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

// cgroupDirs returns the directories of the cgroups whose name satisfies want, under the parents that labs use.
func cgroupDirs(want func(name string) bool) []string {
	all, err := hierarchies()
	if err != nil {
		return nil
	}
	var dirs []string
	for _, h := range all {
		for _, parent := range []string{h.path, filepath.Join(h.path, "system.slice")} {
			entries, _ := os.ReadDir(parent)
			for _, e := range entries {
				if e.IsDir() && want(e.Name()) {
					dirs = append(dirs, filepath.Join(parent, e.Name()))
				}
			}
		}
	}
	return dirs
}

func hostCgroups(name string) []string {
	return cgroupDirs(func(n string) bool { return n == name || n == name+".scope" })
}

// killCgroups kills every process in the groups and removes the groups. A host that boots
// into its old groups would wait for pods that are gone. Pass a host's groups of all
// hierarchies at once: a process in one of them may be frozen through another.
func killCgroups(dirs []string) error {
	var left []int
	gone := waitUntil(10*time.Second, func() bool {
		left = processesIn(dirs)
		for _, pid := range left {
			unix.Kill(pid, unix.SIGKILL)
		}
		thaw(dirs)
		return len(left) == 0
	})
	if !gone {
		return fmt.Errorf("kill the processes of %s: %v are still running", dirs[0], left)
	}
	for _, dir := range dirs {
		if strings.HasSuffix(dir, ".scope") { // systemd may keep a scope whose cgroup is removed before it has seen it empty
			run(context.Background(), nil, "systemctl", "stop", filepath.Base(dir))
		}
		var err error
		if !waitUntil(5*time.Second, func() bool { err = removeCgroup(dir); return err == nil }) {
			return fmt.Errorf("remove cgroup: %w", err)
		}
	}
	return nil
}

// thaw thaws the groups and all groups below them. In cgroup v1 a frozen process does
// not act on SIGKILL until it is thawed; in v2 it does, so there is nothing to do.
func thaw(dirs []string) {
	for _, dir := range dirs {
		filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
			if err == nil && e.Name() == "freezer.state" {
				os.WriteFile(path, []byte("THAWED"), 0)
			}
			return nil // a group may disappear meanwhile
		})
	}
}

func processesIn(dirs []string) []int {
	var pids []int
	for _, dir := range dirs {
		filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
			if err != nil || e.Name() != "cgroup.procs" {
				return nil // groups may disappear during the walk
			}
			text, _ := os.ReadFile(path)
			for _, f := range strings.Fields(string(text)) {
				if pid, err := strconv.Atoi(f); err == nil && pid > 1 && pid != os.Getpid() && !slices.Contains(pids, pid) {
					pids = append(pids, pid)
				}
			}
			return nil
		})
	}
	return pids
}

// removeCgroup removes an empty group and the groups below it.
func removeCgroup(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.IsDir() {
			if err := removeCgroup(filepath.Join(dir, e.Name())); err != nil {
				return err
			}
		}
	}
	if err := unix.Rmdir(dir); err != nil && err != unix.ENOENT {
		return fmt.Errorf("rmdir %s: %w", dir, err)
	}
	return nil
}
