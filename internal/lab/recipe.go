package lab

import (
	"crypto/sha256"
	_ "embed"
	"encoding/hex"
	"encoding/json"
	"runtime"
	"slices"
)

// recipe holds everything that determines an image's contents. Its digest names the image, so a changed recipe builds a new one.
type recipe struct {
	Suite    string
	Arch     string
	Packages []string
	Files    []imageFile
	Remove   []string // traces of the build machine, and keys that must be unique to each host
	Enable   []string
	Disable  []string // installed, but not started by default
	Mask     []string
	Run      []string `json:",omitempty"` // shell commands that run in the image as the last step
	Disk     string   `json:",omitempty"` // a VM's disk size; empty for a container
}

type imageFile struct {
	Path, Content string
	Mode          uint32
}

//go:embed image/quorate-lab-fixups
var fixupsScript string

//go:embed image/quorate-lab-fixups.service
var fixupsUnit string

// generators are systemd generators that have nothing to do on a lab host, yet would run at every daemon-reload.
var generators = []string{"cryptsetup", "debug", "fstab", "getty", "gpt-auto", "hibernate-resume", "integritysetup", "rc-local", "run",
	"system-update", "sysv", "veritysetup"}

// DefaultOS is the operating system of hosts for which none is specified.
const DefaultOS = "debian:12"

// suites maps the supported releases to their names on Debian's mirrors.
var suites = map[string]string{"debian:11": "bullseye", DefaultOS: "bookworm", "debian:13": "trixie"}

// imageRecipe returns the recipe of a release's container image.
func imageRecipe(release string) recipe {
	r := recipe{
		Suite: suites[release],
		Arch:  runtime.GOARCH,
		Packages: []string{
			"systemd", "systemd-sysv", "dbus", "openssh-server", "iproute2", "iptables", "nftables",
			"conntrack", "socat", "ethtool", "ca-certificates", "kmod", "procps", "curl", "sudo",
			"nginx-light", "libnginx-mod-stream", "haproxy", "keepalived",
			"sshfs", // a shared volume for tests
		},
		Files: []imageFile{
			{"/usr/local/sbin/quorate-lab-fixups", fixupsScript, 0o755},
			{"/etc/systemd/system/quorate-lab-fixups.service", fixupsUnit, 0o644},
			// Otherwise a shutdown waits 90 s for containers that ignore SIGTERM.
			{"/etc/systemd/system.conf.d/quorate-lab.conf", "[Manager]\nDefaultTimeoutStopSec=10s\n", 0o644},
			{"/etc/systemd/journald.conf.d/quorate-lab.conf", "[Journal]\nSystemMaxUse=64M\n", 0o644},
			{"/etc/ssh/sshd_config.d/quorate-lab.conf", "PermitRootLogin prohibit-password\nMaxStartups 200\nMaxSessions 200\n", 0o644},
		},
		Remove: []string{
			"/etc/hostname", "/etc/resolv.conf", "/etc/machine-id", "/var/lib/dbus/machine-id",
			"/etc/ssh/ssh_host_*", "/var/cache/apt/archives/*.deb", "/var/lib/apt/lists/*", "/var/log/journal/*",
		},
		Enable:  []string{"quorate-lab-fixups.service", "systemd-networkd.service", "ssh.service"},
		Disable: []string{"nginx.service", "haproxy.service", "keepalived.service"},
		Mask: []string{
			"systemd-networkd-wait-online.service", "systemd-resolved.service", "systemd-pstore.service", "e2scrub_reap.service",
			"apt-daily.timer", "apt-daily-upgrade.timer", "dpkg-db-backup.timer", "e2scrub_all.timer", "fstrim.timer",
			"console-getty.service", "getty@tty1.service",
		},
	}
	masked := generators
	if release == "debian:13" {
		masked = append(slices.Clone(masked), "ssh", "tpm2")
	}
	for _, g := range masked { // an empty file masks one: systemd.generator(7)
		r.Files = append(r.Files, imageFile{"/etc/systemd/system-generators/systemd-" + g + "-generator", "", 0o644})
	}
	return r
}

//go:embed image/quorate-lab-identity.service
var identityUnit string

// machineRecipe describes a VM like a fresh Debian server installation. It includes the packages that nodes need, because it can reach no
// mirror, but no settings for Kubernetes.
func machineRecipe(release string) recipe {
	r := imageRecipe(release)
	r.Packages = []string{
		"linux-image-cloud-" + r.Arch, "initramfs-tools", "udev", "systemd-sysv", "dbus", "openssh-server", "iproute2", "iptables", "nftables",
		"conntrack", "socat", "ethtool", "ca-certificates", "kmod", "procps", "curl", "sudo", "zstd",
	}
	r.Files = []imageFile{
		{"/etc/fstab", "/dev/vda / ext4 errors=remount-ro 0 1\n", 0o644},
		{"/etc/machine-id", "", 0o444}, // empty, so not a first boot, which would enable every installed unit
		{"/etc/systemd/system/quorate-lab-identity.service", identityUnit, 0o644},
	}
	r.Enable = []string{"quorate-lab-identity.service", "systemd-networkd.service", "ssh.service"}
	r.Disable = nil
	r.Mask = []string{"apt-daily.timer", "apt-daily-upgrade.timer"} // there is no mirror
	r.Disk = "20G"
	return r
}

// recipe returns the recipe of the host's base image.
func (h Host) recipe() recipe {
	r := imageRecipe(h.OS)
	switch {
	case h.Cloud:
		r = cloudRecipe(h.OS)
	case h.SELinux:
		r = selinuxRecipe(h.OS)
	case h.Machine:
		r = machineRecipe(h.OS)
	}
	r.Packages = append(r.Packages, h.Packages...)
	if h.Machine && slices.Contains(h.Packages, grubPackage) {
		r.addGRUB(h.kernelParameters())
	}
	return r
}

// digest returns a hash of the recipe that is short enough for a directory name.
func (r recipe) digest() string {
	text, err := json.Marshal(r)
	if err != nil {
		panic(err) // strings and numbers only
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:6])
}
