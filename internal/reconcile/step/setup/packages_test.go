package setup

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// shell runs the package script with a fake apt-get.
func shell(t *testing.T, apt, call string) (string, error) {
	t.Helper()
	dir := t.TempDir()
	testenv.WriteFile(t, filepath.Join(dir, "apt-get"), "#!/bin/sh\necho \"$*\" >>"+dir+"/calls\n"+apt, 0o755)
	cmd := exec.Command("sh", "-c", packagesScript+"\n"+call)
	cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "AT_PACKAGE_LOCKS="+os.Getenv("AT_PACKAGE_LOCKS"))
	output, err := cmd.CombinedOutput()
	calls, _ := os.ReadFile(filepath.Join(dir, "calls"))
	return fmt.Sprintf("%s%d calls", output, strings.Count(string(calls), "\n")), err
}

// An unreachable package mirror is reported, along with what is missing. If the package lists are merely outdated, the installation is
// retried.
func TestPackageSources(t *testing.T) {
	for _, c := range []struct {
		name, apt, want string
		fails           bool
	}{
		{"there", "exit 0", "1 calls", false},
		{"old lists", `case $* in *update) touch "$0.new" ;; *) [ -e "$0.new" ] || { echo "E: 404  Not Found"; exit 100; } ;; esac`, "3 calls", false},
		{"a retired repository", `case $* in *update) touch "$0.new"; exit 100 ;; *) [ -e "$0.new" ] ;; esac`, "3 calls", false},
		{"needrestart", `[ -n "$NEEDRESTART_SUSPEND" ]`, "1 calls", false},
		{"unreachable", `echo "E: Failed to fetch http://deb.example/nft.deb  Could not connect to deb.example:80 (192.0.2.1), connection timed out"
exit 100`, "its package mirror does not respond (Could not connect to deb.example:80 (192.0.2.1), connection timed out); " +
			"configure a working one, or install manually: curl nftables\n1 calls", true},
		{"no lists, unreachable", `case $* in
*update) echo "W: Failed to fetch http://deb.example/InRelease  Temporary failure resolving 'deb.example'" ;;
*) echo "E: Unable to locate package curl"; exit 100 ;; esac`, "(Temporary failure resolving 'deb.example'); configure a working one",
			true},
		{"unknown", `echo "E: Unable to locate package nft"; exit 100`, "E: Unable to locate package nft\n", true},
	} {
		output, err := shell(t, c.apt, `get "curl nftables" "curl nftables"`)
		if (err != nil) != c.fails || !strings.Contains(output, c.want) {
			t.Errorf("%s: %v: %s", c.name, err, output)
		}
	}
}

// The process that holds one of dpkg's locks is named.
func TestPackagesBusy(t *testing.T) {
	lock, err := os.Create(filepath.Join(t.TempDir(), "lock"))
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	t.Setenv("AT_PACKAGE_LOCKS", "/nowhere "+lock.Name())
	if output, err := shell(t, "", "busy"); err != nil || output != "0 calls" {
		t.Errorf("free: %v: %s", err, output)
	}
	if err := syscall.FcntlFlock(lock.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_WRLCK}); err != nil {
		t.Fatal(err)
	}
	if output, err := shell(t, "", "busy"); err != nil || !strings.HasSuffix(output, fmt.Sprintf("(process %d)\n0 calls", os.Getpid())) {
		t.Errorf("held: %v: %s", err, output)
	}
}

func TestInstallationStopsOnlyTheUnitsOfItsPackages(t *testing.T) {
	const ownHAProxy = `systemctl() { case $1 in is-active) [ "$3" = haproxy ] ;; *) echo "$*" ;; esac; }
set -- "nginx-light haproxy" "nginx haproxy" sh
`
	got, err := shell(t, "exit 0", ownHAProxy+installScript)
	if want := "disable --now nginx\n1 calls"; err != nil || got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
