package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// Clusters with the same identity share the choice of an SSH route.
func TestIdentityOfACluster(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	testenv.WriteFile(t, "cluster.yaml", "", 0o600)
	testenv.WriteFile(t, "-", "", 0o600)
	testenv.Check(t, syscall.Mkfifo("pipe", 0o600))
	open := testenv.Must(os.Open("cluster.yaml"))
	defer open.Close()

	for file, want := range map[string]string{
		"cluster.yaml": filepath.Join(dir, "cluster.yaml") + " prod", "-": "", "pipe": "", fmt.Sprint("/dev/fd/", open.Fd()): "",
	} {
		got := target{file: file}
		got.identifyByFile("prod")
		if got.cluster != want {
			t.Errorf("--file %s: got %q, want %q", file, got.cluster, want)
		}
	}

	for address, want := range map[string]string{"prod-cp1": "prod-cp1", "10.0.0.11": "", "fd00::11": ""} {
		var got target
		got.identifyBy(address)
		if got.cluster != want {
			t.Errorf("--host %s: got %q, want %q", address, got.cluster, want)
		}
	}
}
