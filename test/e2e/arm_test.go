//go:build lab

package e2e

import (
	"bytes"
	"cmp"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/testenv"
)

// emulateARM makes the kernel run arm64 binaries with qemu-user until the test ends.
func emulateARM(t *testing.T) {
	dir := t.TempDir()
	rule, err := os.ReadFile("/usr/lib/binfmt.d/qemu-aarch64.conf")
	if err = cmp.Or(err, syscall.Mount("none", dir, "binfmt_misc", 0, "")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(os.WriteFile(dir+"/quorate-arm64", []byte("-1"), 0), syscall.Unmount(dir, 0)); err != nil {
			t.Error(err)
		}
	})
	if err := os.WriteFile(dir+"/register", bytes.Replace(bytes.TrimSpace(rule), []byte("qemu-aarch64"), []byte("quorate-arm64"), 1),
		0); err != nil {
		t.Fatal(err)
	}
}

// testARM checks that an etcd-only member that reports arm64 gets arm64 binaries, and votes. It also runs the arm64 quorate-lb in front
// of the cluster's API servers, and a restore drill with the arm64 quorate.
func testARM(t *testing.T, c *cluster) {
	emulateARM(t)
	build := exec.Command("sh", "-ec", `for p in quorate quorate-lb; do GOARCH=arm64 CGO_ENABLED=0 go build -o "$0/$p-linux-arm64" ../../cmd/$p; done`,
		filepath.Dir(program))
	testenv.Run(t, build)
	for _, h := range []string{"etcd1", "w1"} {
		c.on(t, h, `mv /usr/bin/uname /usr/bin/uname.x86; printf '#!/bin/sh\nuname.x86 "$@" | sed s/x86_64/aarch64/\n' >/usr/bin/uname; chmod +x /usr/bin/uname
# An emulator writes the code that it runs.
mkdir /etc/systemd/system/service.d; printf '[Service]\nMemoryDenyWriteExecute=no\n' >/etc/systemd/system/service.d/qemu.conf`)
	}
	c.edit(t, func(f *spec.Cluster) { f.Spec.Etcd.Topology, f.Spec.Keep = spec.TopologyStacked, &spec.Keep{} })
	c.plan(t).want(t, 3).says(t, "set arch: arm64")
	c.edit(t, func(f *spec.Cluster) { f.Spec.Hosts[2].Arch, f.Spec.Hosts[3].Arch = spec.ARM64, spec.ARM64 })
	if r := c.plan(t).want(t, 2).says(t, "w1", "for arm64"); strings.Contains(r.out, "Deferred") {
		t.Error(r.out)
	}
	c.leaves(t, "w1") // qemu-user cannot run containers
	c.converge(t)
	c.on(t, "etcd1", `set -e; /opt/quorate/bin/etcd --version | grep arm64; /opt/quorate/quorate version | grep arm64; systemctl start quorate-keep`)
	c.drilled(t, "cut@cp2", "--for", "5s")
	run(t, c.dir, "artifacts", "bundle", "-f", c.File).want(t, 0).says(t, "amd64-arm64.bundle")

	balancer, err := os.ReadFile(program + "-lb-linux-arm64")
	if err == nil {
		_, err = c.feed(t.Context(), "cp1", string(balancer), `cat >/root/lb; chmod +x /root/lb
sed '/address\|witness/!{s/:8443/:9443/; s/:9440/:9441/; s/:2378/:2377/}' /etc/quorate/lb.yaml >/root/lb.yaml; systemd-run -q /root/lb -config /root/lb.yaml
curl -fsSk -m 5 --retry 20 --retry-delay 1 --retry-all-errors https://127.0.0.1:9443/readyz`)
	}
	if err != nil {
		t.Error(err)
	}
	defer func(was string) { program = was }(program)
	program += "-linux-arm64"
	rehearsal(t, c)
}
