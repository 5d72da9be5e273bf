package alike

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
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
// the host's share of it; "": it has none of its own.
func PodNetwork(text []byte) (byHand bool, share string) {
	var n network
	if json.Unmarshal(text, &n) != nil {
		return false, ""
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
			return false, ""
		}
	}
	for _, s := range shares {
		if s != "" {
			return true, s
		}
	}
	return len(types) > 0, ""
}

// Share is a share of the pod network for the other host: as the one that was found
// follows its host's address, or else a free one, the nth of them. Taken are those of all
// hosts; with nth -1 they are not all known, and any other one may be somebody's.
func (p Pair) Share(found, all string, taken []string, nth int) (string, error) {
	is, err := netip.ParsePrefix(found)
	whole, errAll := netip.ParsePrefix(all)
	if err != nil || errAll != nil || !is.Addr().Is4() || !whole.Contains(is.Addr()) || is.Bits() < whole.Bits() {
		return "", fmt.Errorf("its share %q is not within the pod network %q", found, all)
	}
	free := func(s netip.Prefix) bool {
		return whole.Contains(s.Addr()) && !slices.ContainsFunc(taken, func(t string) bool {
			other, err := netip.ParsePrefix(t)
			return err == nil && other.Overlaps(s)
		})
	}
	from, errFrom := netip.ParseAddr(p.From.Address)
	to, errTo := netip.ParseAddr(p.To.Address)
	if a := is.Addr().As4(); errFrom == nil && errTo == nil && from.Is4() && to.Is4() && is.Bits() == 24 && a[2] == from.As4()[3] {
		a[2] = to.As4()[3]
		if s := netip.PrefixFrom(netip.AddrFrom4(a), 24); free(s) {
			return s.String(), nil
		}
	}
	if nth < 0 {
		return "", errors.New("a host does not answer, and which share of the pod network it has is not known")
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
	return "", fmt.Errorf("the pod network %s has no free share for %s", all, p.To.Name)
}

// after is the next prefix of the same size.
func after(p netip.Prefix) netip.Prefix {
	a := p.Addr().As4()
	n := uint32(a[0])<<24 | uint32(a[1])<<16 | uint32(a[2])<<8 | uint32(a[3])
	n += 1 << (32 - p.Bits())
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n)}), p.Bits())
}

// WithShare is the configuration of a pod network with another share. The addresses of
// that in it go with it, such as a gateway's.
func WithShare(text []byte, was, share string) []byte {
	old, err := netip.ParsePrefix(was)
	to, errTo := netip.ParsePrefix(share)
	if err != nil || errTo != nil {
		return text
	}
	out := strings.ReplaceAll(string(text), `"`+was+`"`, `"`+share+`"`)
	if old.Bits()%8 != 0 {
		return []byte(out)
	}
	octets := old.Bits() / 8
	part := func(p netip.Prefix) string {
		return strings.Join(strings.Split(p.Addr().String(), ".")[:octets], ".") + "."
	}
	inside := regexp.MustCompile(`"` + regexp.QuoteMeta(part(old)) + `([0-9.]+)"`)
	return []byte(inside.ReplaceAllString(out, `"`+part(to)+`$1"`))
}
