//go:build lab

package e2e

import (
	"debug/elf"
	"debug/macho"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// testInstallFromSource runs the README's installation as an ordinary user, for this machine and for a Mac, and uses the first.
func testInstallFromSource(t *testing.T, c *cluster) {
	o := newOperator(t)
	modules := strings.TrimSpace(sh(t, ".", "go env GOMODCACHE"))
	sh(t, o.home, `git clone -q "$0" quorate && mkdir modules`, testenv.Must(filepath.Abs(string(repository))))
	o.own(t)
	install := func(variables string) {
		cmd := o.command(t.Context(), "sh", "-c", "cd quorate && make install "+variables)
		// The operator cannot enter this user's home, and so gets its modules through a mount.
		cmd.Args = slices.Concat([]string{"unshare", "--mount", "sh", "-c", `mount --bind -o ro "$0" modules && exec "$@"`, modules}, cmd.Args)
		cmd.Env = append(cmd.Env, "GOMODCACHE="+o.home+"/modules", "GOPROXY=off", "GOTOOLCHAIN=local", "PATH="+os.Getenv("PATH"))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("make install %s: %v\n%s", variables, err, out)
		}
	}

	install("")
	install("GOOS=darwin GOARCH=arm64 PREFIX=~/mac")
	testenv.Check(t, os.RemoveAll(o.home+"/quorate"), testenv.Must(macho.Open(o.home+"/mac/bin/quorate")).Close())
	for arch, machine := range map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64} {
		for _, name := range []string{"quorate", "quorate-lb"} {
			f := testenv.Must(elf.Open(o.home + "/mac/lib/quorate/" + name + "-linux-" + arch))
			if f.Machine != machine {
				t.Errorf("%s for %s hosts is built for %s", name, arch, f.Machine)
			}
			testenv.Check(t, f.Close())
		}
	}
	o.types(t, "version").want(t, 0).says(t, "linux/")
	c.madeHighlyAvailableBy(t, o)
}

// testAdoptWithDeb uses the files of the deb package as an ordinary user.
func testAdoptWithDeb(t *testing.T, c *cluster) {
	clone := filepath.Join(t.TempDir(), "clone")
	makeRelease(t, "../..", clone, "make release")

	o := newOperator(t)
	sh(t, o.home, `dpkg -x "$0"/dist/quorate_*_amd64.deb deb; ln -s "$PWD/deb/usr/bin/quorate" .local/bin; rm -rf "$0"`, clone)
	c.madeHighlyAvailableBy(t, o)
}

// madeHighlyAvailableBy has the operator adopt the cluster with the quorate on their PATH, and add two control plane nodes.
func (c *cluster) madeHighlyAvailableBy(t *testing.T, o *operator) {
	sh(t, o.home, `cp "$0" .ssh/id_ed25519`, c.KeyFile)
	o.types(t, "adopt --host root@"+c.address(t, "cp1")+" --name prod --accept-new --output cluster.yaml").want(t, 0)

	c.File = o.home + "/cluster.yaml"
	c.planThree(t)
	o.types(t, "apply --accept-new").want(t, 0)

	c.spares = []string{"cp4"}
	c.networked(t, "cp1", "cp2", "cp3", "w1")
	o.types(t, "status").want(t, 0).says(t, "tolerates the loss of any one host")

	c.shared = c.inventory.Spec.ControlPlaneEndpoint // the adopted certificate lacks the loopback address
	c.admin(t)
	c.power(t, "cp1", false)
	c.awaitKubectl(t, "the others serve", "w1", "get", "deployment", "web")
}
