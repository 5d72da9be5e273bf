package lab

import "strings"

// unused are units that a lab does not need, and that add seconds to the boot of an emulated VM.
var unused = []string{"e2scrub_reap.service", "e2scrub_all.timer", "fstrim.timer", "dpkg-db-backup.timer", "apt-daily.timer",
	"apt-daily-upgrade.timer", "getty@tty1.service", "serial-getty@ttyS0.service", "systemd-pstore.service"}

// quick holds kernel parameters for speed. Under emulation, the kernel otherwise distrusts the TSC, and picks a clock for which every
// read is a system call and a device access.
const quick = "tsc=reliable mitigations=off init_on_alloc=0 preempt=none"

// sturdy holds kernel parameters that tolerate late timers, and reboot after a crash.
const sturdy = "no_timer_check oops=panic panic=1"

func (h Host) kernelParameters() string {
	security := ""
	if h.SELinux {
		security = " security=selinux"
	}
	return "root=/dev/vda rw console=ttyS0 quiet 8250.nr_uarts=1 " + quick + " " + sturdy + security +
		" systemd.mask=" + strings.Join(unused, " systemd.mask=")
}

// A VM that has grubPackage boots through GRUB, and so with the kernel and the parameters on its own disk.
const grubPackage, grubImage = "grub-pc-bin", "grub.img"

// addGRUB writes the first grub.cfg itself, because grub-mkconfig needs the disk.
func (r *recipe) addGRUB(parameters string) {
	r.Files = append(r.Files,
		imageFile{"/etc/default/grub", "GRUB_TIMEOUT=0\nGRUB_TERMINAL=console\nGRUB_CMDLINE_LINUX=\"" + parameters + "\"\n", 0o644})
	r.Run = append(r.Run, "mkdir -p /boot/grub; cp -r /usr/lib/grub/i386-pc /boot/grub",
		`printf 'linux %s `+parameters+`\ninitrd %s\nboot\n' /boot/vmlinuz-* /boot/initrd.img-* >/boot/grub/grub.cfg`,
		"grub-mkimage -O i386-pc -p '(hd0)/boot/grub' -o /"+grubImage+" biosdisk ext2")
}
