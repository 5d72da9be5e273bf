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

// testInstallFromSource runs the README's installation as an ordinary user, for this machine and for a Mac.
func testInstallFromSource(t *testing.T, _ *cluster) {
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
}
