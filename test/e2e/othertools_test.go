//go:build lab

package e2e

import (
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/lab"
	"quorate.dev/quorate/internal/util/apt"
	"quorate.dev/quorate/internal/util/finding"
)

// testOtherTools runs a cluster's life as an ordinary user, with sudo-rs as sudo and gawk as awk. At first, cp1 has a noexec mount.
func testOtherTools(t *testing.T, c *cluster) {
	sudo := sudoRS(t)
	for _, h := range c.of("") {
		c.debian(t, h, "libmpfr6", "libreadline8", "libsigsegv2") // dpkg needs them first
		c.debian(t, h, "gawk")
		c.send(t, h, sudo, "/usr/bin/sudo")
		c.on(t, h, `set -e; chmod 4755 /usr/bin/sudo
useradd -m -p '*' ops; cp -r /root/.ssh /home/ops; chown -R ops /home/ops
echo 'ops ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ops; chmod 440 /etc/sudoers.d/ops
sudo --version 2>&1 | grep sudo-rs; awk --version | grep 'GNU Awk'`)
	}
	c.edit(t, func(f *spec.Cluster) { f.Spec.SSH.User = "ops" })
	beforeUpgrade(t, c)

	c.on(t, "cp1", `mkdir -p "$1" && mount -o bind,noexec "$1" "$1"`, "/var/lib/quorate")
	refused := c.apply(t).want(t, 3).says(t, "/var/lib/quorate is mounted with noexec")
	c.cleaned(t, "cp1", "w1")
	c.follow(t, finding.Finding{Host: "cp1", Fix: regexp.MustCompile("mounted with noexec.*").FindString(refused.out + refused.err)})

	c.on(t, "cp1", `mount -t tmpfs -o ro empty "$1"`, lab.SeedPath) // so that the binaries run from the repaired mount
	c.converge(t)
	c.on(t, "cp1", `umount "$1"`, lab.SeedPath)
	c.admin(t)

	c.version(t, upgradeTo)
	c.apply(t, "--accept-outage").want(t, 0)
	c.hasVersion(t, upgradeTo)

	c.kubectl(t, "cp1", "create", "configmap", "saved")
	snapshot := strings.TrimSpace(run(t, c.dir, "etcd", "snapshot", "save", "-f", c.File).want(t, 0).out)
	c.kubectl(t, "cp1", "delete", "configmap", "saved")
	run(t, c.dir, "etcd", "restore", snapshot, "--yes", "-f", c.File).want(t, 0)
	c.awaitKubectl(t, "the ConfigMap is back", "cp1", "get", "configmap", "saved")
	c.settles(t)
	c.diagnosed(t, "", "")
	testReset(t, c)
}

// sudoRS downloads Debian 13's sudo-rs, which also runs on Debian 12, and returns the path of its binary.
func sudoRS(t *testing.T) string {
	t.Helper()
	archive, root := apt.Archive{Mirror: apt.Mirror("/etc/apt", "bookworm"), Keyring: apt.Keyring}, t.TempDir()
	suite, err := archive.Open(t.Context(), t.TempDir(), "trixie", runtime.GOARCH)
	if err == nil {
		_, err = suite.Unpack(t.Context(), "sudo-rs", root)
	}
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(root, "usr/bin/sudo-rs")
}
