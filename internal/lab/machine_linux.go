package lab

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const emulator = "qemu-system-x86_64"

// machineTools are the commands that labs with VMs need in addition to [tools].
var machineTools = map[string]string{emulator: "qemu-system-x86", "qemu-img": "qemu-utils", "mke2fs": "e2fsprogs"}

// machineLimit is how long an emulated VM on a busy machine may take to accept SSH logins, or to power off.
const machineLimit = 5 * time.Minute

// calm is a systemd-tmpfiles configuration that reduces context switches in an emulated VM. Each one flushes the emulator's caches, and
// at the usual thousands per second, kubeadm's control plane fails its probes. Nothing here may make the kernel patch its own code
// (sched/preempt, sched/features): that can hang the emulator.
const calm = `w- /proc/1/timerslack_ns - - - - 10000000
w- /sys/kernel/debug/sched/wakeup_granularity_ns - - - - 30000000
w- /sys/kernel/debug/sched/min_granularity_ns - - - - 20000000
w- /sys/kernel/debug/sched/latency_ns - - - - 60000000
w- /sys/kernel/debug/sched/base_slice_ns - - - - 20000000
`

// toDisk turns the file system at root into a VM disk in dir, and puts its kernel and initrd next to it.
func (r recipe) toDisk(ctx context.Context, dir, root string) error {
	for file, pattern := range map[string]string{"vmlinuz": "boot/vmlinuz-*", "initrd": "boot/initrd.img-*"} {
		found, err := filepath.Glob(filepath.Join(root, pattern))
		if err != nil || len(found) != 1 {
			return fmt.Errorf("find the virtual machine kernel: %d files match %s: %w", len(found), pattern, err)
		}
		if err := os.Link(found[0], filepath.Join(dir, file)); err != nil {
			return err
		}
	}
	if slices.Contains(r.Packages, grubPackage) {
		if err := os.Rename(filepath.Join(root, grubImage), filepath.Join(dir, grubImage)); err != nil {
			return err
		}
	}
	disk := filepath.Join(dir, "disk")
	if _, err := run(ctx, nil, "mke2fs", "-q", "-t", "ext4", "-E", "lazy_itable_init=0", "-d", root, disk, r.Disk); err != nil {
		return err
	}
	return removeTree(root)
}

// createMachine creates a VM's copy-on-write disk, and a second disk from which it takes its identity on first boot.
func (l *Lab) createMachine(ctx context.Context, h Host, identity []imageFile) error {
	dir := l.hostDir(h.Name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	var disk bytes.Buffer
	w := tar.NewWriter(&disk)
	for _, f := range identity {
		head := &tar.Header{Name: strings.TrimPrefix(f.Path, "/"), Mode: int64(f.Mode), Size: int64(len(f.Content)), ModTime: l.Created}
		if err := w.WriteHeader(head); err != nil {
			return err
		}
		if _, err := w.Write([]byte(f.Content)); err != nil {
			return err
		}
	}
	if err := w.Close(); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "identity"), disk.Bytes(), 0o600); err != nil {
		return err
	}
	image, own := filepath.Join(h.Image, "disk"), filepath.Join(dir, "disk")
	_, err := run(ctx, nil, "qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b", image, own)
	return err
}

// qemu attaches a VM's tap device to the bridge, and returns the command that runs the VM. QEMU handles reboots itself.
func (l *Lab) qemu(ctx context.Context, h Host) ([]string, error) {
	// Under emulation, the widest instructions are the slowest: without them, SHA-256 takes half the time, and ChaCha20 an eighth. With
	// erms, memory is copied byte by byte; with la57, page tables are deeper.
	cpu := []string{"-accel", "tcg,thread=multi,tb-size=2000", "-cpu", "max,avx=off,avx2=off,f16c=off,fma=off,erms=off,la57=off",
		"-smbios", "type=11,value=io.systemd.credential.binary:tmpfiles.extra=" + base64.StdEncoding.EncodeToString([]byte(calm))}
	fast, err := kvmWorks(ctx, h.Image)
	if err != nil {
		return nil, err
	}
	if fast {
		cpu = []string{"-accel", "kvm", "-cpu", "host"}
	}
	link := linkName(l.Subnet, h.Name)
	for _, args := range [][]string{
		{"tuntap", "add", "dev", link, "mode", "tap"},
		{"link", "set", link, "master", bridgeName(l.Subnet), "up"},
	} {
		if _, err := run(ctx, nil, "ip", args...); err != nil {
			return nil, fmt.Errorf("connect its network interface: %w", err)
		}
	}
	drive := func(file, more string) string {
		return "if=virtio,file=" + strings.ReplaceAll(filepath.Join(l.hostDir(h.Name), file), ",", ",,") + more
	}
	return append(slices.Concat([]string{emulator, "-name", machineName(l.Subnet, h.Name)}, cpu, h.bootArguments()),
		"-smp", "2", "-m", h.memory(), "-nodefaults", "-no-user-config", "-display", "none", "-serial", "stdio",
		// cache=unsafe is enough: flushed data is in this machine's page cache, which outlives the guest.
		"-drive", drive("disk", ",format=qcow2,discard=unmap,cache=unsafe"),
		"-drive", drive("identity", ",format=raw,readonly=on"),
		"-netdev", "tap,id=net,script=no,downscript=no,ifname="+link,
		"-device", "virtio-net-pci,netdev=net,mac="+l.macAddress(h),
		"-device", "virtio-rng-pci", "-qmp", "unix:"+l.monitor(h.Name)+",server=on,wait=off",
	), nil
}

// bootArguments returns the arguments with which QEMU loads GRUB, or else the kernel.
func (h Host) bootArguments() []string {
	if h.CloudImage != "" {
		return []string{"-device", "VGA"} // the BIOS starts the image's own boot loader, which may expect a display
	}
	if slices.Contains(h.Packages, grubPackage) {
		return []string{"-kernel", filepath.Join(h.Image, grubImage)}
	}
	return []string{"-kernel", filepath.Join(h.Image, "vmlinuz"), "-initrd", filepath.Join(h.Image, "initrd"), "-append", h.kernelParameters()}
}

// memory returns a VM's memory in MiB. Some distributions reserve a part for a crash kernel.
func (h Host) memory() string {
	if h.CloudImage != "" {
		return "3072"
	}
	return "2048"
}
