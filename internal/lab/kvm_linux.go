package lab

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// kvmTrial caches whether KVM works on this machine, for one boot.
type kvmTrial struct {
	Boot  string `json:"boot"`
	Works bool   `json:"works"`
}

// kvmLimit is how long a kernel may take to print its first line. With KVM that takes less than a second, and a false negative only
// results in a slow VM.
const kvmLimit = 8 * time.Second

// kvmWorks tests whether a guest runs with KVM, once per boot of this machine. /dev/kvm can exist and be usable, yet create VMs that
// never print anything.
func kvmWorks(ctx context.Context, image string) (bool, error) {
	if unix.Access("/dev/kvm", unix.R_OK|unix.W_OK) != nil {
		return false, nil
	}
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return false, err
	}
	dir, err := cacheDir()
	if err != nil {
		return false, err
	}
	file, seen := filepath.Join(dir, "kvm.json"), kvmTrial{}
	if readJSON(file, &seen) == nil && seen.Boot == strings.TrimSpace(string(boot)) {
		return seen.Works, nil
	}
	works := speaks(ctx, kvmLimit, emulator, "-accel", "kvm", "-cpu", "host", "-m", "256", "-nodefaults", "-no-user-config",
		"-display", "none", "-serial", "stdio", "-no-reboot", "-kernel", filepath.Join(image, "vmlinuz"),
		"-append", "console=ttyS0 earlyprintk=ttyS0 panic=-1")
	if ctx.Err() != nil {
		return false, ctx.Err()
	}
	return works, writeJSON(file, kvmTrial{strings.TrimSpace(string(boot)), works})
}

// speaks reports whether the kernel that a command boots prints its banner in time. The kernel has no disk, and panics soon after.
func speaks(ctx context.Context, limit time.Duration, program string, args ...string) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.WaitDelay = time.Second
	out, _ := cmd.Output() // a guest that hangs is killed, and one that panics may exit with any status
	return bytes.Contains(out, []byte("Linux version"))
}
