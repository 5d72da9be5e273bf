package spec

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/config/release"
)

// validateNetwork checks that the ranges are valid, do not overlap, and are large enough for the hosts.
func validateNetwork(r *report, c *Cluster) {
	n := c.Spec.Network
	pods, services := validateRanges(r, "spec.network.podCIDR", n.PodCIDR), validateRanges(r, "spec.network.serviceCIDR", n.ServiceCIDR)
	for _, p := range services {
		if i := slices.IndexFunc(pods, p.Overlaps); i >= 0 {
			r.badIfNew("spec.network.serviceCIDR", "a separate range", "%s overlaps podCIDR %s", p, pods[i])
		}
		if low, high := p.Addr().BitLen()-20, p.Addr().BitLen()-4; p.Bits() < low || p.Bits() > high {
			r.badIfNew("spec.network.serviceCIDR", fmt.Sprintf("a size from /%d to /%d", low, high), "/%d is too %s for Services", p.Bits(),
				tooBig(p.Bits() < low))
		}
	}
	for _, p := range pods {
		validateShares(r, c, p)
	}
	validateApart(r, c, "podCIDR", pods)
	validateApart(r, c, "serviceCIDR", services)
	if pods != nil && services != nil {
		validateFamilies(r, c, pods, services)
	}
	if n.Tunnel && n.CNI != CNIBridge {
		r.bad("spec.network.tunnel", "cni: bridge, or remove this key", "this only applies to quorate's built-in pod network")
	}
	if problem, instead := release.ProxyModeConflict(n.CNI, n.ProxyMode); problem != "" {
		r.warn(Fragile, "spec.network.cni", instead, "%s", problem)
	}
	if n.CNI != CNIBridge && n.CNI != CNINone && !n.HasPlugin() && !isManifest(n.CNI) {
		r.bad("spec.network.cni", "bridge, none, flannel@VERSION, calico@VERSION or the path of a manifest (.yaml)", "unknown cni %s",
			shown(n.CNI))
	}
	if !isSubdomain(n.DNSDomain) {
		r.bad("spec.network.dnsDomain", "a DNS name such as cluster.local", "%s is not valid", shown(n.DNSDomain))
	}
	validateNodePorts(r, n.NodePortRange)
}

func tooBig(yes bool) string {
	if yes {
		return "large"
	}
	return "small"
}

// hostAddress is one address of a host, with its path in the file.
type hostAddress struct {
	path string
	addr netip.Addr
}

// addresses returns the host's IP addresses, leaving out DNS names and duplicates.
func addresses(path string, h Host) []hostAddress {
	var out []hostAddress
	if a, err := netip.ParseAddr(h.Address); err == nil {
		out = append(out, hostAddress{path + ".address", a})
	}
	if a, err := netip.ParseAddr(h.InternalAddress); err == nil && h.InternalAddress != h.Address {
		out = append(out, hostAddress{path + ".internalAddress", a})
	}
	if a, err := netip.ParseAddr(h.SecondAddress); err == nil {
		out = append(out, hostAddress{path + ".secondAddress", a})
	}
	return out
}

func validateApart(r *report, c *Cluster, key string, ranges []netip.Prefix) {
	for i, h := range c.Spec.Hosts {
		for _, a := range addresses(item("spec.hosts", i), h) {
			for _, p := range ranges {
				const problem = "%s is inside %s %s"
				switch expected := "a " + key + " that does not overlap the hosts' network"; {
				case !p.Contains(a.addr):
				case key == "serviceCIDR" && c.Spec.Network.ProxyMode == "nftables": // from 1.33, it drops packets to unallocated Service IPs
					r.bad(a.path, expected, problem, a.addr, key, p)
				default:
					r.badIfNew(a.path, expected, problem, a.addr, key, p)
				}
			}
		}
	}
}

// validateRanges parses one CIDR, or one per IP family. It returns nil for anything else.
func validateRanges(r *report, path, list string) (out []netip.Prefix) {
	for s := range strings.SplitSeq(list, ",") {
		switch p, err := netip.ParsePrefix(s); {
		case err != nil || p.Addr().Is4In6():
			r.bad(path, "a range such as 10.244.0.0/16", "%s is not a CIDR", shown(s))
		case p != p.Masked():
			r.bad(path, p.Masked().String(), "%s has host bits set", s)
		case strings.Contains(families(out), family(p.Addr())):
			r.bad(path, "at most one range per IP family", "%s is a second %s range", s, family(p.Addr()))
		default:
			out = append(out, p)
			continue
		}
		return nil
	}
	return out
}

func validateShares(r *report, c *Cluster, pods netip.Prefix) {
	key, most := "nodeCIDRMaskSize", pods.Addr().BitLen()-3
	if pods.Addr().Is6() {
		key += "IPv6"
	}
	path, mask, nodes := "spec.network."+key, c.Spec.Network.MaskSize(pods), len(c.Nodes())
	switch {
	case mask < 8 || mask > most:
		r.badIfNew(path, "8 to "+strconv.Itoa(most), "/%d is not a usable size for a node's pod CIDR", mask)
	case pods.Addr().Is6() && mask > pods.Bits()+16:
		r.badIfNew(path, "at most "+strconv.Itoa(pods.Bits()+16), "/%d splits %s into more subnets than Kubernetes supports", mask, pods)
	case mask < pods.Bits():
		r.badIfNew(path, "a size of at least "+strconv.Itoa(pods.Bits()), "/%d does not fit into podCIDR %s", mask, pods)
	case mask-pods.Bits() < 20 && 1<<(mask-pods.Bits()) < nodes:
		r.badIfNew("spec.network.podCIDR", "a larger podCIDR or a larger "+key, "%s has room for %d subnets of size /%d, but there are %d hosts",
			pods, 1<<(mask-pods.Bits()), mask, nodes)
	}
}

// validateNodePorts checks that the range is valid and includes none of the cluster's own ports.
func validateNodePorts(r *report, s string) {
	const path = "spec.network.nodePortRange"
	low, high, ok := portRange(s)
	if !ok {
		r.bad(path, "two ports such as 30000-32767", "%s is not a range", shown(s))
		return
	}
	var inside []string
	for _, port := range slices.Sorted(maps.Keys(usedPorts)) {
		if low <= port && port <= high {
			inside = append(inside, fmt.Sprintf("%d (%s)", port, usedPorts[port]))
		}
	}
	if len(inside) > 0 {
		r.badIfNew(path, "a range without them", "%s includes ports that the cluster uses: %s", s, strings.Join(inside, ", "))
	}
}

func portRange(s string) (low, high int, ok bool) {
	a, b, found := strings.Cut(s, "-")
	l, err1 := strconv.ParseUint(a, 10, 16)
	h, err2 := strconv.ParseUint(b, 10, 16)
	return int(l), int(h), found && err1 == nil && err2 == nil && l > 0 && l <= h
}

func sorted[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// ownManifest is the alternative to a network plugin that quorate cannot install.
const ownManifest = "the path of a manifest that suits the cluster"
