package artifact

import (
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// Tests run in the source tree, so the binary is built from source.
func TestOwnIsBuilt(t *testing.T) {
	testenv.Binary(t, "go")
	s := newStore(t)
	before, tree, err := OwnName(s, Balancer, "amd64")
	if err != nil || before.Name != Balancer || before.SHA256 != "" || tree == "" {
		t.Errorf("before it is built: %+v from %q, %v", before, tree, err)
	}
	if made, err := s.List(); err != nil || len(made) > 0 {
		t.Errorf("naming it has made %+v, %v", made, err)
	}
	var said []string
	f, err := Own(t.Context(), s, Balancer, "amd64", func(e Event) { said = append(said, e.What) })
	if err != nil {
		t.Fatal(err)
	}
	if !intact(f) || f.Mode != 0o755 || strings.Join(said, " ") != "build" {
		t.Errorf("%+v, said %q", f, said)
	}
	if err := runsOnHosts(f.Path, "amd64"); err != nil {
		t.Error(err)
	}
	if after, _, err := OwnName(s, Balancer, "amd64"); err != nil || after.SHA256 != f.SHA256 {
		t.Errorf("once it is built: %+v, %v; want %s", after, err, f.SHA256)
	}
	listed, err := s.List()
	if err != nil || len(listed) != 1 || listed[0].Name != Balancer || !listed[0].Present {
		t.Errorf("%+v, %v", listed, err)
	}
	if left, _ := filepath.Glob(s.root + "/tmp/*"); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

// A binary that no host could run is rejected before it is uploaded.
func TestOwnIsForHosts(t *testing.T) {
	at := filepath.Join(t.TempDir(), "quorate-lb")
	testenv.WriteFile(t, at, "#!/bin/sh\n", 0o755)
	if err := runsOnHosts(at, "amd64"); err == nil {
		t.Error("a script is taken for it")
	}
	if err := runsOnHosts("/bin/sh", "amd64"); err == nil || !strings.Contains(err.Error(), "libraries") {
		t.Errorf("a program that needs libraries: %v", err)
	}
}

// quorate finds the binary for the hosts when it runs on another OS or architecture.
func TestInstalled(t *testing.T) {
	root := t.TempDir()
	bin := filepath.Join(root, "bin")
	for _, where := range []string{"bin/quorate-lb", "lib/quorate/quorate-lb-linux-amd64", "bin/quorate-lb-linux-amd64"} {
		at := filepath.Join(root, where)
		testenv.CreateFile(t, at, "", 0o755)
		if got := installed(bin, "quorate-lb", "amd64"); got != at {
			t.Errorf("%s, want %s", got, at)
		}
	}
}

func TestSourceTree(t *testing.T) {
	t.Chdir(t.TempDir())
	if at := sourceTree(t.TempDir()); at != "" {
		t.Errorf("found at %s", at)
	}
}
