package main

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The commands in the manual accept a signed release, and nothing else.
func TestManualVerifiesTheSignature(t *testing.T) {
	page, err := os.ReadFile("../../docs/install.md")
	verify := regexp.MustCompile("(?s)### Verify a release\n.*?```sh\n(.*?)```").FindSubmatch(page)
	if verify == nil {
		t.Fatal("docs/install.md has no commands to verify a release", err)
	}
	const newKey = "rm -f ../key*; ssh-keygen -q -t ed25519 -N '' -f ../key; cp ../key.pub maintainer.pub"
	for name, c := range map[string]struct{ change, says string }{
		"intact":            {"", "quorate.deb: OK"},
		"changed file":      {"echo x >>quorate.deb", "quorate.deb: FAILED"},
		"changed checksums": {"echo x >>quorate.deb; sha256sum quorate.deb >SHA256SUMS", "Could not verify signature"},
		"another key":       {newKey, "Could not verify signature"},
		"another purpose":   {"rm SHA256SUMS.sig; ssh-keygen -Y sign -n git -f ../key SHA256SUMS", "Could not verify signature"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			b := build{dist: filepath.Join(dir, "dist"), signingKey: filepath.Join(dir, "key")}
			sh := func(script string) *exec.Cmd {
				cmd := exec.Command("sh", "-c", script)
				cmd.Dir, cmd.Env = b.dist, append(os.Environ(), "LC_ALL=C")
				return cmd
			}
			t.Setenv("SSH_AUTH_SOCK", "")
			if err := errors.Join(put(filepath.Join(b.dist, "quorate.deb"), []byte("package")), b.checksums(), sh(newKey).Run(), b.sign(),
				sh(c.change).Run()); err != nil {
				t.Fatal(err)
			}
			out, err := sh(string(verify[1])).CombinedOutput()
			if (err == nil) != (c.change == "") || !strings.Contains(string(out), c.says) {
				t.Errorf("%v: %s", err, out)
			}
		})
	}
}

func TestUnusableKeyFailsTheRelease(t *testing.T) {
	dir := t.TempDir()
	b := build{dist: dir, signingKey: filepath.Join(dir, "key")}
	if err := release(dir, dir, b.signingKey); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing key: %v", err)
	}
	if err := errors.Join(put(b.signingKey, []byte("not a key")), b.checksums()); err != nil {
		t.Fatal(err)
	}
	if b.sign() == nil {
		t.Error("signing succeeded without a valid key")
	}
}
