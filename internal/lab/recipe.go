package lab

import (
	"crypto/sha256"
	_ "embed"
	"encoding/hex"
	"encoding/json"
	"runtime"
	"slices"
)

// recipe is everything that decides what is in the image. Its digest names the
// image, so a changed recipe makes a new one.
type recipe struct {
	Suite    string
	Arch     string
	Packages []string
	Files    []imageFile
	Remove   []string // the machine's own traces, and keys every host has its own of
	Enable   []string
	Disable  []string // installed for others to start, not listening by themselves
	Mask     []string
	Run      []string `json:",omitempty"` // lines of shell that are run in it, last
	Disk     string   `json:",omitempty"` // its size, of a machine; a container has none
}

type imageFile struct {
	Path, Content string
	Mode          uint32
}

//go:embed image/quorate-lab-fixups
var fixupsScript string

//go:embed image/quorate-lab-fixups.service
var fixupsUnit string

// generators of systemd find nothing to do on a lab host, and all of them run at
// each reload of its units.
var generators = []string{"cryptsetup", "debug", "fstab", "getty", "gpt-auto", "hibernate-resume", "integritysetup", "rc-local", "run",
	"system-update", "sysv", "veritysetup"}

// DefaultOS is what hosts get when nobody asks for another.
const DefaultOS = "debian:12"

// suites are the releases that hosts can have, by the names that Debian's mirrors use.
var suites = map[string]string{"debian:11": "bullseye", DefaultOS: "bookworm", "debian:13": "trixie"}

// imageRecipe is that of a release's image.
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
			// Else a power-off waits 90 s for containers that ignore SIGTERM.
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

// machineRecipe is a server as Debian's installer leaves it, with a kernel of its
// own and the packages that nodes need, for it has no mirror to get them from.
// Nothing is set for Kubernetes' sake.
func machineRecipe(release string) recipe {
	r := imageRecipe(release)
	r.Packages = []string{
		"linux-image-cloud-" + r.Arch, "initramfs-tools", "udev", "systemd-sysv", "dbus", "openssh-server", "iproute2", "iptables", "nftables",
		"conntrack", "socat", "ethtool", "ca-certificates", "kmod", "procps", "curl", "sudo", "zstd",
	}
	r.Files = []imageFile{
		{"/etc/fstab", "/dev/vda / ext4 errors=remount-ro 0 1\n", 0o644},
		{"/etc/machine-id", "", 0o444}, // empty: not a first boot, which would enable all that is installed
		{"/etc/systemd/system/quorate-lab-identity.service", identityUnit, 0o644},
	}
	r.Enable = []string{"quorate-lab-identity.service", "systemd-networkd.service", "ssh.service"}
	r.Disable = nil
	r.Mask = []string{"apt-daily.timer", "apt-daily-upgrade.timer"} // there is no mirror
	r.Disk = "20G"
	return r
}

// recipe is that of what a host starts from.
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
	return r
}

// digest is short: it is part of a folder's name.
func (r recipe) digest() string {
	text, err := json.Marshal(r)
	if err != nil {
		panic(err) // strings and numbers only
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:6])
}
