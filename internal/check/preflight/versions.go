package preflight

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/finding"
)

// Version thresholds.
var (
	triedSystemd = []int{247}     // the oldest that quorate was tested with (Debian 11)
	proxyNFT     = []int{1, 0, 1} // the minimum nft for kube-proxy's nftables mode (sigs.k8s.io/knftables: New)
	otherSets    = []int{1, 1, 3} // the first nft whose sets crash older versions (github.com/kubernetes/kubernetes/issues/136786)
)

// versions checks the versions of a host's systemd, kernel and nft.
func versions(t Target, h Host) (out finding.List) {
	if before(h.systemd, []int{host.MinSystemd}) {
		if t.New {
			out.Addf(finding.Error, "systemd", "use a newer release of the distribution",
				"systemd %s; a new host needs %d or later", h.systemd, host.MinSystemd)
		}
	} else if before(h.systemd, triedSystemd) {
		out.Addf(finding.Warning, "systemd", "use a newer release of the distribution",
			"systemd %s; quorate is untested with versions before 247", h.systemd)
	}
	if t.IPVS && h.noIPVS {
		out.Addf(finding.Error, "ip_vs", "install the kernel's extra modules package, or boot a kernel that has it",
			"the kernel has no ip_vs module, which kube-proxy needs for IPVS mode")
	}
	if !t.Nftables {
		return out
	}
	const other = "or set spec.network.proxyMode: iptables, for the whole cluster"
	if before(h.kernel, release.NFTablesKernel) {
		out.Addf(finding.Error, "kernel", "boot a newer kernel (Debian 11 has one in bullseye-backports), "+other,
			"Linux %s; kube-proxy needs 5.13 for nftables mode", h.kernel)
	}
	switch {
	case before(h.nft, proxyNFT):
		out.Addf(finding.Error, "nft", "use a newer release of the distribution, "+other,
			"nft %s; kube-proxy needs 1.0.1 for nftables mode", h.nft)
	case h.nft != "" && t.ImageNFT != "" && before(h.nft, otherSets) != before(t.ImageNFT, otherSets):
		upstream := "the upstream image"
		if fixed := release.NFTCrashFixedIn(t.ImageVersion); fixed != "" && !before(h.nft, otherSets) {
			upstream += " of Kubernetes " + fixed + " or a later patch release"
		}
		out.Addf(finding.Error, "nft",
			"use "+upstream+" (artifacts.source: upstream), or build it on a machine with the same OS release as the hosts",
			"nft %s, but the kube-proxy image has %s from the machine that built it: nft before 1.1.3 crashes on sets written by later versions",
			h.nft, t.ImageNFT)
	case h.nft != "" && !before(h.nft, otherSets) && t.ImageNFT == "" && release.NFTCrashFixedIn(t.ImageVersion) != "":
		out.Addf(finding.Warning, "nft", "use Kubernetes "+release.NFTCrashFixedIn(t.ImageVersion)+" or a later patch release, "+other,
			"nft %s writes sets that crash the nft in the upstream kube-proxy image of %s, so Services may fail on this node",
			h.nft, t.ImageVersion)
	}
	return out
}

var versionForm = regexp.MustCompile(`\d+(\.\d+)*`)

// versionIn returns the first version number in text.
func versionIn(text string) string { return versionForm.FindString(text) }

// before reports whether version is older than other. An unknown version is not.
func before(version string, other []int) bool {
	if version == "" {
		return false
	}
	var numbers []int
	for part := range strings.SplitSeq(version, ".") {
		n, _ := strconv.Atoi(part)
		numbers = append(numbers, n)
	}
	return slices.Compare(numbers, other) < 0
}
