package component

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/lists"
)

// OOM scores. systemd ignores them on a host that may not lower scores, such as a container.
const (
	runtimeOOMScore  = -999 // as in containerd's own unit; restrict_oom_score_adj makes it the lower limit for containers
	criticalOOMScore = -997 // as the kubelet gives to kubeadm's static pods
)

// confined is the hardening for components that need only the network, and no capabilities.
var confined = append([]string{"CapabilityBoundingSet="}, sandbox...)

// sandbox is confined without the restriction on capabilities, which load balancers may need. It omits ProcSubset=pid, because Go reads
// the listen backlog from /proc/sys and would fall back to 128.
var sandbox = []string{
	"UMask=0077",
	"NoNewPrivileges=yes",
	"LockPersonality=yes",
	"MemoryDenyWriteExecute=yes",
	"PrivateDevices=yes",
	"PrivateTmp=yes",
	"ProtectClock=yes",
	"ProtectControlGroups=yes",
	"ProtectHome=yes",
	"ProtectHostname=yes",
	"ProtectKernelLogs=yes",
	"ProtectKernelModules=yes",
	"ProtectKernelTunables=yes",
	"ProtectProc=invisible",
	"ProtectSystem=strict",
	"RemoveIPC=yes",
	"RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK",
	"RestrictNamespaces=yes",
	"RestrictRealtime=yes",
	"RestrictSUIDSGID=yes",
	"SystemCallArchitectures=native",
	"SystemCallErrorNumber=EPERM",
	"SystemCallFilter=@system-service",
	"SystemCallFilter=~@privileged @resources",
}

// sandboxed returns the command line with which a sandboxed unit runs one of the host's tools. SELinux gives nft, ip and the shell their
// own domains, which systemd may not enter with NoNewPrivileges. It may run env, which is labeled bin_t like quorate's binaries, and the
// tool then stays in the domain of env.
func (c Inputs) sandboxed(command string) string {
	if !c.SELinux {
		return command
	}
	tool := strings.TrimPrefix(command, "-")
	return strings.TrimSuffix(command, tool) + "/usr/bin/env " + tool
}

// hostwide is the hardening for services that manage the whole host as root. It blocks system calls that they do not need. It creates no
// mount namespace, which would hide the kubelet's mounts from containers, and it lets the kubelet set the setgid bit on volumes
// (fsGroup).
var hostwide = []string{
	"LockPersonality=yes",
	"RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK",
	"RestrictNamespaces=yes",
	"RestrictRealtime=yes",
	"SystemCallArchitectures=native",
	"SystemCallErrorNumber=EPERM",
	"SystemCallFilter=~@clock @cpu-emulation @debug @obsolete @raw-io @reboot @swap",
}

// kubeletBounds drops the capabilities that neither the kubelet nor its mount helpers and credential providers use. CAP_SYS_MODULE stays,
// because a mount helper may load the module for its file system.
var kubeletBounds = append([]string{"CapabilityBoundingSet=~CAP_AUDIT_CONTROL CAP_AUDIT_READ CAP_BLOCK_SUSPEND CAP_LEASE " +
	"CAP_LINUX_IMMUTABLE CAP_NET_BROADCAST CAP_PERFMON CAP_SYS_BOOT CAP_SYS_PACCT CAP_SYS_RAWIO CAP_SYS_TIME CAP_SYS_TTY_CONFIG " +
	"CAP_WAKE_ALARM"}, hostwide...)

// proxyBounds limits kube-proxy to what it needs to manage packet filters and their modules, network sysctls and its own OOM score.
var proxyBounds = append([]string{
	"CapabilityBoundingSet=CAP_DAC_OVERRIDE CAP_NET_ADMIN CAP_NET_RAW CAP_SYS_MODULE CAP_SYS_RESOURCE",
	"NoNewPrivileges=yes",
	"MemoryDenyWriteExecute=yes",
	"PrivateDevices=yes",
	"PrivateTmp=yes",
	"ProtectClock=yes",
	"ProtectControlGroups=yes",
	"ProtectHome=yes",
	"ProtectHostname=yes",
	"ProtectKernelLogs=yes",
	"ProtectSystem=full",
	"RestrictSUIDSGID=yes",
}, hostwide...)

// binds returns the unit file lines that grant an unprivileged service the capabilities in more, plus CAP_NET_BIND_SERVICE if a port is
// below 1024.
func binds(ports []string, more ...string) []string {
	if slices.ContainsFunc(ports, func(p string) bool { n, err := strconv.Atoi(p); return err == nil && n < 1024 }) {
		more = append(more, "CAP_NET_BIND_SERVICE")
	}
	if len(more) == 0 {
		return []string{"CapabilityBoundingSet="}
	}
	all := strings.Join(more, " ")
	return []string{"AmbientCapabilities=" + all, "CapabilityBoundingSet=" + all}
}

func balancerUnit(in Inputs, description string, about, service []string) string {
	return strings.Join(slices.Concat([]string{"[Unit]", "Description=" + description}, about, []string{
		"X-Quorate=" + in.Cluster,
		"Wants=network-online.target",
		"After=network-online.target",
		"StartLimitIntervalSec=0",
		"",
		"[Service]",
	}, service, []string{
		"",
		"[Install]",
		"WantedBy=multi-user.target",
		"",
	}), "\n")
}

// private makes a service run as its own user (Layout.User). The service must have been rendered with the paths that this user sees
// (Layout.For). private maps its files back to root's paths, and gives the user copies of them and of the files that reads lists.
func private(s service.Service, at layout.Layout, v model.Component, reads ...string) service.Service {
	s.User = at.User(v)
	for i, f := range s.Files {
		reads = append(reads, f.Path)
		if original, ok := at.Original(v, f.Path); ok {
			s.Files[i].Path = original
		}
	}
	for _, path := range lists.Set(reads) {
		if original, ok := at.Original(v, path); ok {
			s.Copies = append(s.Copies, service.Copy{From: original, To: path})
		}
	}
	s.Unit = strings.Replace(s.Unit, "[Service]\n", "[Service]\nUser="+s.User+"\nGroup="+s.User+"\n", 1)
	return s
}

// An idle connection to the API is pinged after pingAfter, and closed if no response arrives within pingTimeout.
const pingAfter, pingTimeout = 5 * time.Second, 5 * time.Second

// pings makes an API client detect an unresponsive server well within a node's 40 s lease, which is renewed every 10 s. The defaults of
// 30 s and 15 s add up to more than that (k8s.io/apimachinery/pkg/util/net: readIdleTimeoutSeconds, pingTimeoutSeconds).
var pings = []string{
	fmt.Sprintf("Environment=HTTP2_READ_IDLE_TIMEOUT_SECONDS=%.0f", pingAfter.Seconds()),
	fmt.Sprintf("Environment=HTTP2_PING_TIMEOUT_SECONDS=%.0f", pingTimeout.Seconds()),
}
