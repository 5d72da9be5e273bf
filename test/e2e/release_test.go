//go:build lab

package e2e

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/testenv"
)

// testRelease checks that two release builds in different directories and environments are identical, and installs the deb on a host.
func testRelease(t *testing.T, c *cluster) {
	first, second := filepath.Join(t.TempDir(), "a"), filepath.Join(t.TempDir(), "another", "b")
	makeRelease(t, "../..", first, "umask 022; exec make release")
	makeRelease(t, first, second, `umask 077; ssh-keygen -q -t ed25519 -N '' -f ../key
		TZ=Asia/Tokyo make release SIGNING_KEY=../key
		echo "quorate $(cat ../key.pub)" >../signers
		ssh-keygen -Y verify -f ../signers -I quorate -n quorate-release -s dist/SHA256SUMS.sig <dist/SHA256SUMS`)
	sums := file(t, filepath.Join(first, "dist", "SHA256SUMS"))
	if again := file(t, filepath.Join(second, "dist", "SHA256SUMS")); again != sums {
		t.Fatalf("two builds of one commit differ:\n%s\n%s", sums, again)
	}
	sh(t, filepath.Join(first, "dist"), "sha256sum --check --strict --quiet SHA256SUMS && test $(ls | wc -l) = $(($(wc -l <SHA256SUMS) + 1))")

	sh(t, t.TempDir(), `tar xf "$0/quorate-image.tar" && cd blobs/sha256
		for f in *; do echo "$f  $f"; done | sha256sum --check --quiet
		for f in $(find . -size +1M); do tar tzvf $f | grep 'rwxr-xr-x 0/0 .* usr/bin/quorate$' >/dev/null; done`, filepath.Join(first, "dist"))

	testenv.WriteFile(t, filepath.Join(first, "stray.go"), "", 0o644)
	if out, err := shell(first, "make release"); err == nil || !strings.Contains(out, "dirty") || !strings.Contains(out, "stray.go") {
		t.Errorf("a release of a dirty tree: %v\n%s", err, out)
	}

	debs, err := filepath.Glob(filepath.Join(first, "dist", "*_amd64.deb"))
	if err != nil || len(debs) != 1 {
		t.Fatalf("%v, %v", debs, err)
	}
	commit := sh(t, first, "git rev-parse --short=12 HEAD")
	if out, err := c.feed(t.Context(), "cp1", file(t, debs[0]), "cat >/tmp/quorate.deb && dpkg -i /tmp/quorate.deb"); err != nil {
		t.Fatal(out, err)
	}
	for _, command := range []string{"quorate version", "quorate --version", "quorate-lb -version"} {
		got := c.on(t, "cp1", command)
		t.Log(got)
		if !strings.Contains(got, " v0.") && !strings.Contains(got, " v1.") || !strings.Contains(got, "(commit "+commit+", ") {
			t.Errorf("%s: %s; the commit is %s", command, got, commit)
		}
	}
	c.on(t, "cp1", `set -e
		zcat /usr/share/man/man1/quorate-apply.1.gz | grep -q 'TH "QUORATE-APPLY" "1"'
		bash -n /usr/share/bash-completion/completions/quorate
		grep -q 'Apache License' /usr/share/doc/quorate/copyright
		dpkg --verify quorate
		dpkg -r quorate
		test ! -e /usr/bin/quorate && test ! -e /usr/share/doc/quorate`)
	fromElsewhere(t, c, first)
}

// fromElsewhere creates a cluster with each kind of installation, outside the source tree and without Go on the PATH.
func fromElsewhere(t *testing.T, c *cluster, repo string) {
	c.balancer(t, spec.BuiltinBalancer) // needs quorate-lb next to quorate
	installed := t.TempDir()
	sh(t, installed, `mkdir alone go make
		dpkg -x "$0"/dist/quorate_*_amd64.deb deb
		tar -C alone -xf "$0"/dist/quorate-linux-amd64.tar.gz
		git clone -q "file://$0" clone
		CGO_ENABLED=0 GOBIN=$PWD/go go install -C clone ./cmd/...
		make -C clone build
		install clone/bin/quorate clone/bin/quorate-lb make
		rm -rf clone "$0"`, repo)
	for _, at := range []string{"deb/usr/bin", "alone", "go", "make"} {
		t.Run(at, func(t *testing.T) {
			t.Log(sh(t, t.TempDir(), `export PATH=/usr/sbin:/usr/bin:/sbin:/bin
				"$0" apply -f "$1" --yes
				"$0" status -f "$1"
				"$0" reset -f "$1" --yes`, filepath.Join(installed, at, "quorate"), c.File))
		})
	}
}

// makeRelease builds a release in a clone of a repository, so that it contains only what is committed.
func makeRelease(t *testing.T, from, dir, script string) {
	t.Helper()
	sh(t, from, "git clone -q . "+dir)
	t.Log(sh(t, dir, script))
}

// sh runs a bash script and fails the test on error. args become $0, $1 and so on.
func sh(t *testing.T, dir, script string, args ...string) string {
	t.Helper()
	out, err := shell(dir, script, args...)
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.TrimSpace(out)
}

func shell(dir, script string, args ...string) (string, error) {
	cmd := exec.Command("bash", append([]string{"-euo", "pipefail", "-c", script}, args...)...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func file(t *testing.T, path string) string {
	t.Helper()
	return string(testenv.ReadFile(t, path))
}
