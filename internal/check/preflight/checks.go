package preflight

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// kubeadm's preflight check fails below the first two limits (cmd/kubeadm/app/constants: ControlPlaneNumCPU, ControlPlaneMem). Its guide
// requires 2 GB, and a machine with 2 GB reports a little less.
const (
	leastCPUs   = 2
	leastMemory = 1700 << 20
	goodMemory  = 1900 << 20
)

// The kubelet's default eviction thresholds, in percent free
// (https://kubernetes.io/docs/concepts/scheduling-eviction/node-pressure-eviction/).
const (
	leastImages = 15 // imagefs
	leastNode   = 10 // nodefs
	leastInodes = 5
)

// etcdLogs is the disk space that etcd's WAL and snapshots need in addition to its database.
const etcdLogs = 1 << 30

// mostFsync is the highest acceptable mean fsync latency. etcd recommends a 99th percentile below 10 ms
// (https://etcd.io/docs/latest/op-guide/hardware/).
const mostFsync = 10 * time.Millisecond

// judge runs the checks that concern a single host. Only control plane nodes and etcd hosts get errors: a worker must not be able to
// block a plan, because it may report false data.
func judge(t Target, h Host, at layout.Layout) (out finding.List) {
	control := t.Roles.Has(model.ControlPlane)
	if control && h.CPUs > 0 && h.CPUs < leastCPUs {
		out.Addf(finding.Error, "cpus", "add a CPU", "%d CPU; a control plane node needs %d", h.CPUs, leastCPUs)
	}
	switch {
	case h.MemoryBytes == 0 || h.MemoryBytes >= goodMemory:
	case control && h.MemoryBytes < leastMemory:
		out.Addf(finding.Error, "memory", "increase memory to at least 2 GB", "%s of memory; a control plane node needs 2 GB",
			mega(h.MemoryBytes))
	default:
		out.Addf(finding.Warning, "memory", "increase memory to at least 2 GB", "only %s of memory", mega(h.MemoryBytes))
	}
	if h.bridge == "no" {
		fix := "install the kernel's extra modules package, or boot a kernel that has it"
		if strings.HasSuffix(h.installer, "dnf") && strings.Contains(h.kernelRelease, ".el") { // the plain name means the newest kernel's
			fix = "run `dnf install -y " + host.Quote("kernel-modules-extra-"+h.kernelRelease) + "`; or boot a kernel that has it"
		}
		out.Addf(finding.Error, "br_netfilter", fix, "the kernel has no br_netfilter module")
	}
	if len(t.Lacks) > 0 && h.installer == "" {
		out.Addf(finding.Error, "commands", "install them yourself; quorate uses apt-get or dnf and found neither", "%s missing",
			strings.Join(t.Lacks, ", "))
	}
	if t.New && len(h.runtimes) > 0 {
		out.Addf(finding.Warning, "runtimes", "stop it unless something else needs it; the kubelet will use a different runtime",
			"a container runtime that quorate cannot use listens on %s", strings.Join(h.runtimes, ", "))
	}
	out = slices.Concat(out, versions(t, h), links(t, h), execution(t, h, at), network(h), disks(t, h, at))
	if h.selinux == "1" {
		fix := "set it to permissive, or be prepared to write policy: quorate is untested with the SELinux policies of RHEL and Fedora"
		if t.PeerPort != "" { // haproxy_selinux(8)
			fix += "; HAProxy needs `setsebool -P haproxy_connect_any 1`"
		}
		out.Addf(finding.Warning, "selinux", fix, "SELinux is enforcing")
	}
	out = append(out, volumePlugins(t, h, at)...)
	if !control && !t.Roles.Has(model.EtcdHost) {
		for i := range out {
			out[i].Level = finding.Warning
		}
	}
	return out
}

// volumePlugins checks the default volume plugin directory, which is below /usr.
func volumePlugins(t Target, h Host, at layout.Layout) (out finding.List) {
	fix := "set spec.kubeletConfiguration.volumePluginDir to a writable directory such as " + at.Kubelet.Root + "/volume-plugins"
	switch {
	case t.OwnPlugins:
	case h.noPluginDir && t.MountsPlugins:
		out.Addf(finding.Error, "usr", fix, "kube-controller-manager would not start: its directory for volume plugins cannot be created in /usr")
	case h.readonly != "":
		out.Addf(finding.Warning, "usr", "if you use FlexVolume drivers, "+fix, "%s is read-only", h.readonly)
	}
	return out
}

// links checks the directories that quorate's units have as their StateDirectory. systemd 252 does not follow a link there; later
// versions may.
func links(t Target, h Host) (out finding.List) {
	linked := lists.Where(h.linked, func(dir string) bool { return slices.Contains(t.StateDirs, dir) })
	if !t.New || len(linked) == 0 {
		return nil
	}
	level := finding.Warning
	if before(h.systemd, []int{253}) {
		level = finding.Error
	}
	out.Addf(level, "symlinks", "use a bind mount instead", "systemd may refuse to start a service whose directory is a symbolic link: %s",
		strings.Join(linked, ", "))
	return out
}

// execution checks that a host may run the binaries in quorate's store. An adopted one may be running them already, so it gets warnings.
func execution(t Target, h Host, at layout.Layout) (out finding.List) {
	level := finding.Warning
	if t.New {
		level = finding.Error
	} else if !t.GetsBinaries {
		return nil
	}
	if h.noexec != "" {
		// Unless another flag is set, mount ignores exec, and the bind mount inherits noexec.
		fix := fmt.Sprintf("run `mkdir -p %[1]s`, `echo '%[1]s %[1]s none bind,exec,nosuid,nodev 0 0' >>/etc/fstab` and `mount %[1]s`",
			at.Own.State)
		if h.noexec == at.Own.State || h.noexec == at.Own.Store {
			fix = "run `mount -o remount,bind,exec " + h.noexec + "`, and remove noexec from its line in /etc/fstab"
		}
		out.Addf(level, "noexec", fix, "%s is mounted with noexec, so the binaries in %s cannot run", h.noexec, at.Own.Store)
	}
	if h.fapolicyd {
		dirs := strings.Join([]string{at.Own.State, at.Own.BinDir, at.CNI.Bin, at.Containerd.State, at.Kubelet.Root}, " ")
		out.Addf(level, "fapolicyd", "run `printf 'allow perm=any all : dir=%s/\\n' "+dirs+
			" >/etc/fapolicyd/rules.d/80-quorate.rules` and `systemctl restart fapolicyd`",
			"fapolicyd is enforcing, and none of its rules names %s, where quorate installs binaries", at.Own.State)
	}
	return out
}

// network checks the default route and the name servers.
func network(h Host) (out finding.List) {
	if len(h.Routes) == 0 {
		out.Addf(finding.Warning, "route", "add one, even if only through the host's main interface: without it the host cannot reach Services",
			"no default route")
	}
	if loop := slices.DeleteFunc(slices.Clone(h.nameservers), func(s string) bool { return !isLoopback(s) }); len(loop) > 0 {
		out.Addf(finding.Warning, "resolv", "use a name server that pods can reach too; otherwise CoreDNS forwards queries to itself and exits",
			"resolv.conf points to the loopback address %s", strings.Join(loop, ", "))
	}
	return out
}

func isLoopback(s string) bool {
	a, err := netip.ParseAddr(s)
	return err == nil && a.Unmap().IsLoopback()
}

func disks(t Target, h Host, at layout.Layout) (out finding.List) {
	mayGrow := t.EtcdQuota + etcdLogs - h.etcdTakes
	for _, s := range h.Space {
		least := int64(leastNode)
		if s.Path == t.images(at) {
			least = leastImages
		}
		fix, watched := "free up space", t.Roles.Node() && s.Path != at.Etcd.Data
		if watched {
			fix += ": with its default thresholds, the kubelet evicts pods"
		}
		if err := s.Require(mayGrow); err != nil && s.Path == at.Etcd.Data && s.SizeBytes > 0 {
			out.Addf(finding.Warning, "space", "give etcd a larger disk, or lower its quota (spec.components.etcd.extraArgs: quota-backend-bytes)",
				"%v for etcd to grow to its quota of %s", err, mega(t.EtcdQuota))
		}
		if err := s.RequirePercent(least); err != nil && watched {
			out.Addf(finding.Warning, "space", fix, "%v", err)
		}
		if err := s.RequireInodes(leastInodes); err != nil {
			out.Addf(finding.Warning, "inodes", fix, "%v", err)
		}
	}
	if f := h.fsync(); f > mostFsync {
		out.Addf(finding.Warning, "fsync", "give etcd a faster disk, such as a dedicated SSD; otherwise expect leader elections under load",
			"fsync takes %s on the disk of %s; etcd recommends at most %s", f.Round(100*time.Microsecond), at.Etcd.Data, mostFsync)
	}
	return out
}

func (h Host) fsync() time.Duration { return time.Duration(h.FsyncMicros) * time.Microsecond }

func mega(n int64) string { return fmt.Sprintf("%d MiB", n>>20) }

// duplicates reports identifiers that must be unique but that host i shares with another host, and MTU mismatches. The finding goes to
// the later of the two hosts (see earlier).
func duplicates(targets []Target, hosts []Host, i int) (out finding.List) {
	h := hosts[i]
	for _, of := range []struct {
		check, what, fix string
		get              func(Host) string
	}{
		{"hostname", "hostname", "give each host a unique hostname (hostnamectl hostname NAME)", func(h Host) string { return h.Hostname }},
		{"mac", "MAC address", "give each interface a unique MAC address, or hosts on one network segment cannot be told apart",
			func(h Host) string { return h.MAC }},
		{"product-uuid", "product_uuid", "give each machine a unique product_uuid, as hypervisors do for a new clone",
			func(h Host) string { return h.ProductUUID }},
	} {
		for j, other := range hosts {
			if earlier(targets, j, i) && of.get(h) != "" && of.get(other) == of.get(h) {
				out.Addf(finding.Warning, of.check, of.fix, "same %s as %s (%s)", of.what, other.Host, of.get(h))
				break
			}
		}
	}
	for j, other := range hosts {
		if earlier(targets, j, i) && h.MTU > 0 && other.MTU > 0 {
			if h.MTU != other.MTU {
				out.Addf(finding.Warning, "mtu", "set the same MTU on all hosts, or large packets between them are dropped",
					"%s has MTU %d, but %s has %d", h.Interface, h.MTU, other.Host, other.MTU)
			}
			break
		}
	}
	return out
}

// earlier reports whether host j is the reference for host i: j is set up and i is new, or both are equally new and j comes first in the
// file.
func earlier(targets []Target, j, i int) bool {
	if targets[j].New != targets[i].New {
		return targets[i].New
	}
	return j < i
}

// blockedPorts returns the finding for the ports that a host cannot connect to.
func blockedPorts(silent []string, all []Target) finding.Finding {
	for i, s := range silent {
		for _, p := range all {
			if port, is := strings.CutPrefix(s, p.Address+":"); is {
				silent[i] = string(p.ID) + ":" + port
			}
		}
	}
	slices.Sort(silent)
	return finding.Finding{Check: "ports", Level: finding.Warning,
		Fix:     "open these ports between the hosts: a firewall is dropping connections",
		Problem: "no response from " + strings.Join(silent, ", ")}
}
