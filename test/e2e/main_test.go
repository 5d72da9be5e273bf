//go:build lab

package e2e

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/lab"
)

var (
	program string // the quorate binary under test
	images  string // the path on lab hosts of the archive with the test image
)

// kubernetes is the Kubernetes version of the labs. QUORATE_E2E_KUBERNETES sets it; "default" stands for quorate's default version. If
// unset, it is the version that is quickest to fetch.
var kubernetes = strings.Replace(cmp.Or(os.Getenv("QUORATE_E2E_KUBERNETES"), upgradeTo), "default", artifact.DefaultKubernetes, 1)

// testImage is in the images archive. quorate itself does not import it.
const testImage = "localhost/quorate-test:1"

// labPrefix starts the names of this suite's labs. The suite owns every lab with this prefix; set QUORATE_E2E_LABS to run two suites side
// by side.
var labPrefix = cmp.Or(os.Getenv("QUORATE_E2E_LABS"), "e2e")

// raceBuild is whether the scenarios run a quorate that is built with the race detector.
var raceBuild = os.Getenv("QUORATE_E2E_RACE") != ""

// setUp builds quorate and removes the labs of earlier runs. Two suites on one machine take turns.
func setUp(t *testing.T, withCoverage bool) {
	if os.Geteuid() != 0 {
		t.Fatal("these tests boot hosts: run them as root")
	}
	lock, err := alone()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { lock.Close() })
	dir := t.TempDir()
	program = filepath.Join(dir, "quorate")
	sh(t, "../..", `CGO_ENABLED=0 go build -ldflags '-s -w' -o "$0/" ./cmd/...; "$0/quorate" lab clean`, dir)
	if withCoverage {
		sh(t, "../..", `CGO_ENABLED=0 go build -cover -ldflags '-s -w' -o "$0" ./cmd/quorate`, program)
	}
	if raceBuild {
		// It is linked statically, because quorate copies itself to the hosts.
		sh(t, "../..", `CGO_ENABLED=1 go build -race -ldflags '-linkmode external -extldflags -static' -o "$0" ./cmd/quorate`, program)
		t.Setenv("GORACE", cmp.Or(os.Getenv("GORACE"), "halt_on_error=1 atexit_sleep_ms=0"))
	}
	if err := removeLabs(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// fetchArtifacts fills the artifact store, which takes many minutes the first time.
func fetchArtifacts(t *testing.T) {
	files := fetchVersion(t, kubernetes)
	var err error
	if images, err = onHosts(files[len(files)-1]); err != nil {
		t.Fatal(err)
	}
}

// fetchVersion gets a version of Kubernetes without a time limit, and returns its files.
func fetchVersion(t *testing.T, version string) []string {
	return strings.Fields(inFolder(t, ".", program, "artifacts", "build", "--test-image", "--skip-metrics-server",
		"--kubernetes-version", version))
}

// alone takes a file lock, so that a second suite with the same lab names waits.
func alone() (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(os.TempDir(), "quorate-"+labPrefix+".lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) == nil {
		return f, nil
	}
	fmt.Println("e2e: waiting for another run to end")
	return f, unix.Flock(int(f.Fd()), unix.LOCK_EX)
}

// cleanUpOnSignal makes an interrupted suite remove its labs and exit, without waiting for the current scenario. The function that it
// returns blocks from then on, so that no other scenario starts.
func cleanUpOnSignal() (hold func()) {
	if os.Getenv(keep) != "" {
		return func() {}
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, unix.SIGTERM, unix.SIGHUP)
	context.AfterFunc(ctx, func() {
		stop()
		signal.Ignore(unix.SIGPIPE) // the reader of the output may have exited already
		fmt.Println("e2e: interrupted; removing the labs")
		if err := errors.Join(removeLabs(context.Background()), os.RemoveAll(filepath.Dir(program))); err != nil {
			fmt.Println("e2e:", err)
		}
		os.Exit(1)
	})
	return func() {
		if ctx.Err() != nil {
			select {}
		}
	}
}

func removeLabs(ctx context.Context) error {
	labs, err := lab.List()
	if err != nil {
		return err
	}
	for _, l := range labs {
		if strings.HasPrefix(l.Name, labPrefix) {
			if err := lab.Down(ctx, l.Name); err != nil {
				return err
			}
		}
	}
	return nil
}

// onHosts returns the path on lab hosts of a file in the artifact store.
func onHosts(file string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	rel, err := filepath.Rel(filepath.Join(cache, "quorate", "store"), file)
	if err != nil || strings.HasPrefix(rel, "..") {
		return "", fmt.Errorf("%s is not in the artifact store", file)
	}
	return filepath.Join(lab.SeedPath, rel), nil
}

func output(ctx context.Context, argv ...string) (string, error) {
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	var errOut bytes.Buffer
	cmd.Stderr = &errOut
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", strings.Join(argv, " "), err, errOut.String())
	}
	return string(out), nil
}

// patience is the timeout of every wait. It is long enough to expire only if something is broken.
var patience = 4 * time.Minute

// eventually polls until ok returns nil.
func eventually(t *testing.T, what string, ok func() error) {
	t.Helper()
	begun := time.Now()
	for {
		err := ok()
		if err == nil {
			t.Logf("%s: after %.1f s", what, time.Since(begun).Seconds())
			return
		}
		if time.Since(begun) > patience || t.Context().Err() != nil {
			t.Fatalf("%s: not within %s: %v", what, patience, err)
		}
		time.Sleep(300 * time.Millisecond)
	}
}

// awaitScript polls until a script succeeds on a host.
func (c *cluster) awaitScript(t *testing.T, what, host, script string, args ...string) {
	t.Helper()
	eventually(t, what, func() error {
		_, err := c.try(t.Context(), host, script, args...)
		return err
	})
}

// awaitOutput polls until a script prints want. The script must succeed every time.
func (c *cluster) awaitOutput(t *testing.T, what, want, host, script string, args ...string) {
	t.Helper()
	eventually(t, what, func() error {
		if got := c.on(t, host, script, args...); got != want {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})
}

// same reports whether two lists have the same elements, in any order.
func same(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}
