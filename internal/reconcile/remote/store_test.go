package remote

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/testenv"
)

// Attack: a binary in a host's store is replaced. A file whose digest does not match its path is backed up, and not used.
func TestPlaceHashes(t *testing.T) {
	dir := t.TempDir()
	sum := func(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }
	put := func(at, text string) string {
		t.Helper()
		return testenv.CreateFile(t, filepath.Join(dir, at), text, 0o755)
	}
	name := func(of, binary string) string { return "sha256/" + sum(of) + "/" + binary }
	put("seed/"+name("etcd", "etcd"), "etcd")
	put("seed/"+name("runc", "runc"), "swapped")
	put("store/"+name("runc", "runc"), "runc")
	kubelet := put("store/"+name("kubelet", "kubelet"), "kubelet")
	script := func() string {
		t.Helper()
		vars := fmt.Sprintf("set -eu\nAT_SEED=%[1]s/seed AT_STORE=%[1]s/store AT_KEPT=%[1]s/kept AT_RUN=%[1]s/run\n", dir)
		cmd := exec.Command("sh", "-s", name("etcd", "etcd"), name("runc", "runc"), name("kubelet", "kubelet"), name("none", "none"))
		cmd.Stdin = strings.NewReader(vars + service.DigestScript + placeScript)
		out := testenv.Run(t, cmd)
		return strings.ReplaceAll(string(out), dir, "")
	}
	want := fmt.Sprintf("there %s /seed\nthere %s /store\n", name("etcd", "etcd"), name("runc", "runc"))
	there := fmt.Sprintf("there %s /store\n", name("kubelet", "kubelet"))
	for range 2 { // first computed, then cached
		if got := script(); got != want+there {
			t.Fatalf("got\n%swant\n%s", got, want+there)
		}
	}
	was, err := os.Stat(kubelet)
	if err != nil {
		t.Fatal(err)
	}
	swapped := put("swapped", "KUBELET") // with the same size and modification time
	if err := os.Chtimes(swapped, was.ModTime(), was.ModTime()); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(swapped, kubelet); err != nil {
		t.Fatal(err)
	}
	got, is := strings.CutPrefix(script(), want+"changed "+name("kubelet", "kubelet")+" /kept/")
	stamp, _, _ := strings.Cut(got, "/")
	kept, err := os.ReadFile(filepath.Join(dir, "kept", stamp, dir, "store", name("kubelet", "kubelet")))
	if !is || err != nil || string(kept) != "KUBELET" {
		t.Errorf("a swapped program: %q, kept %q, %v", got, kept, err)
	}
	if seen, err := os.Stat(filepath.Join(dir, "run/digests")); err != nil || seen.Mode().Perm() != 0o600 {
		t.Errorf("what was read is remembered in %v, %v", seen, err)
	}
}
