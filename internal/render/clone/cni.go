package clone

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/spec"
)

// StandardPlugins are the CNI plugins that need no agent on the host. Other plugins write their own configuration once their pod runs
// there.
var StandardPlugins = []string{"bandwidth", "bridge", "firewall", "host-local", "ipvlan", "loopback", "macvlan", "portmap", "ptp", "sbr",
	"tuning"}

// network is the subset of a CNI configuration that PodNetwork reads.
type network struct {
	Type    string
	IPAM    struct{ Subnet string }
	Plugins []struct {
		Type string
		IPAM struct {
			Subnet string
			Ranges [][]struct{ Subnet string }
		}
	}
}

// PodNetwork parses a CNI configuration. It reports whether that is static, rather than written by a plugin's agent, and if so returns
// the host's pod CIDRs, one for each IP family.
func PodNetwork(text []byte) (byHand bool, podCIDRs []string) {
	var n network
	if json.Unmarshal(text, &n) != nil {
		return false, nil
	}
	types, podCIDRs := []string{n.Type}, []string{n.IPAM.Subnet}
	for _, p := range n.Plugins {
		types, podCIDRs = append(types, p.Type), append(podCIDRs, p.IPAM.Subnet)
		for _, r := range p.IPAM.Ranges {
			for _, one := range r {
				podCIDRs = append(podCIDRs, one.Subnet)
			}
		}
	}
	types = slices.DeleteFunc(types, func(t string) bool { return t == "" })
	for _, t := range types {
		if !slices.Contains(StandardPlugins, t) {
			return false, nil
		}
	}
	return len(types) > 0, slices.DeleteFunc(podCIDRs, func(s string) bool { return s == "" })
}

// PodCIDR chooses a pod CIDR within the pod network all for the new host. If found, the existing host's pod CIDR, is derived from that
// host's address, it follows the same scheme; otherwise it takes the nth free subnet. taken lists the pod CIDRs of all hosts. An nth of
// -1 means that some are unknown, so no other subnet is safe to use.
func (p Pair) PodCIDR(found, all string, taken []string, nth int) (string, error) {
	is, err := netip.ParsePrefix(found)
	ranges := spec.Ranges(all)
	i := slices.IndexFunc(ranges, func(r netip.Prefix) bool { return r.Contains(is.Addr()) && is.Bits() >= r.Bits() })
	if err != nil || i < 0 {
		return "", fmt.Errorf("its pod CIDR %q is not within the pod network %q", found, all)
	}
	whole := ranges[i]
	free := func(s netip.Prefix) bool {
		return whole.Contains(s.Addr()) && !slices.ContainsFunc(taken, func(t string) bool {
			other, err := netip.ParsePrefix(t)
			return err == nil && other.Overlaps(s)
		})
	}
	from, errFrom := netip.ParseAddr(p.From.Address)
	to, errTo := netip.ParseAddr(p.To.Address)
	if a := is.Addr().AsSlice(); errFrom == nil && errTo == nil && len(a) == 4 && from.Is4() && to.Is4() && is.Bits() == 24 &&
		a[2] == from.As4()[3] {
		a[2] = to.As4()[3]
		if s := netip.PrefixFrom(netip.AddrFrom4([4]byte(a)), 24); free(s) {
			return s.String(), nil
		}
	}
	if nth < 0 {
		return "", errors.New("a host does not respond, so its pod CIDR is not known")
	}
	for s := netip.PrefixFrom(whole.Addr(), is.Bits()).Masked(); whole.Contains(s.Addr()); s = after(s) {
		if !free(s) {
			continue
		}
		if nth == 0 {
			return s.String(), nil
		}
		nth--
	}
	return "", fmt.Errorf("the pod network %s has no free subnet for %s", all, p.To.Name)
}

// after returns the next prefix of the same size.
func after(p netip.Prefix) netip.Prefix {
	ones, _ := netip.AddrFromSlice(bytes.Repeat([]byte{0xff}, p.Addr().BitLen()/8))
	return netip.PrefixFrom(moved(ones, p).Next(), p.Bits())
}

// moved returns the address with the same host bits in another network.
func moved(a netip.Addr, to netip.Prefix) netip.Addr {
	b, network := a.AsSlice(), to.Addr().AsSlice()
	for i, mask := range net.CIDRMask(to.Bits(), a.BitLen()) {
		b[i] = network[i]&mask | b[i]&^mask
	}
	a, _ = netip.AddrFromSlice(b)
	return a
}

// quotedAddress matches a JSON string that may be an address. It requires two characters, to skip the ":" between a key and its value.
var quotedAddress = regexp.MustCompile(`"[0-9A-Fa-f:.]{2,}"`)

// WithPodCIDR replaces the pod CIDR was with podCIDR in a CNI configuration. Addresses within it, such as the gateway, move along.
func WithPodCIDR(text []byte, was, podCIDR string) []byte {
	old, err := netip.ParsePrefix(was)
	to, errTo := netip.ParsePrefix(podCIDR)
	if err != nil || errTo != nil {
		return text
	}
	return []byte(quotedAddress.ReplaceAllStringFunc(strings.ReplaceAll(string(text), `"`+was+`"`, `"`+podCIDR+`"`), func(s string) string {
		if a, err := netip.ParseAddr(strings.Trim(s, `"`)); err == nil && old.Contains(a) {
			return `"` + moved(a, to).String() + `"`
		}
		return s
	}))
}
