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

// plain are network plugins that need nobody beside them on the host. Those of others
// write their configuration by themselves, once their pod runs there.
var plain = []string{"bandwidth", "bridge", "firewall", "host-local", "ipvlan", "loopback", "macvlan", "portmap", "ptp", "sbr", "tuning"}

// network is what of a CNI configuration counts here.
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

// PodNetwork reads the configuration of a pod network: whether it was written by hand, and
// the host's shares of it, one for each family that it has.
func PodNetwork(text []byte) (byHand bool, shares []string) {
	var n network
	if json.Unmarshal(text, &n) != nil {
		return false, nil
	}
	types, shares := []string{n.Type}, []string{n.IPAM.Subnet}
	for _, p := range n.Plugins {
		types, shares = append(types, p.Type), append(shares, p.IPAM.Subnet)
		for _, r := range p.IPAM.Ranges {
			for _, one := range r {
				shares = append(shares, one.Subnet)
			}
		}
	}
	types = slices.DeleteFunc(types, func(t string) bool { return t == "" })
	for _, t := range types {
		if !slices.Contains(plain, t) {
			return false, nil
		}
	}
	return len(types) > 0, slices.DeleteFunc(shares, func(s string) bool { return s == "" })
}

// PodCIDR is a share of the pod network for the other host: as the one that was found
// follows its host's address, or else a free one, the nth of them. Taken are those of all
// hosts; with nth -1 they are not all known, and any other one may be somebody's.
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

// after is the next prefix of the same size.
func after(p netip.Prefix) netip.Prefix {
	ones, _ := netip.AddrFromSlice(bytes.Repeat([]byte{0xff}, p.Addr().BitLen()/8))
	return netip.PrefixFrom(moved(ones, p).Next(), p.Bits())
}

// moved is the address at the same place of another network.
func moved(a netip.Addr, to netip.Prefix) netip.Addr {
	b, network := a.AsSlice(), to.Addr().AsSlice()
	for i, mask := range net.CIDRMask(to.Bits(), a.BitLen()) {
		b[i] = network[i]&mask | b[i]&^mask
	}
	a, _ = netip.AddrFromSlice(b)
	return a
}

// quotedAddress is longer than the ":" between a key and its value.
var quotedAddress = regexp.MustCompile(`"[0-9A-Fa-f:.]{2,}"`)

// WithPodCIDR is the configuration of a pod network with another share. The addresses of
// that in it go with it, such as a gateway's.
func WithPodCIDR(text []byte, was, share string) []byte {
	old, err := netip.ParsePrefix(was)
	to, errTo := netip.ParsePrefix(share)
	if err != nil || errTo != nil {
		return text
	}
	return []byte(quotedAddress.ReplaceAllStringFunc(strings.ReplaceAll(string(text), `"`+was+`"`, `"`+share+`"`), func(s string) string {
		if a, err := netip.ParseAddr(strings.Trim(s, `"`)); err == nil && old.Contains(a) {
			return `"` + moved(a, to).String() + `"`
		}
		return s
	}))
}
