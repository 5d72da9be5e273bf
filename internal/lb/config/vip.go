package config

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"
)

// Checksums of VRRP over IPv4.
const (
	KeepalivedChecksum = "keepalived" // with the pseudo-header of RFC 5798
	RFCChecksum        = "rfc"        // without it, as in RFC 9568
)

// VIP is a virtual router: a set of addresses that one of several hosts holds.
type VIP struct {
	Interface string `yaml:"interface"`
	VRID      int    `yaml:"vrid"` // 1 to 255; unique per network and IP family
	// Addresses lists the virtual IPs with their prefix lengths. All must be of one IP family.
	Addresses []string `yaml:"addresses"`
	// Priority decides who holds the addresses: 16 to 254, or 255 for their owner; default 100. Without a healthy backend it drops
	// below 16.
	Priority int `yaml:"priority,omitempty"`
	// Preempt takes the addresses back from a router of lower priority.
	Preempt bool `yaml:"preempt,omitempty"`
	// Advert is the time between two advertisements: 10 ms to 1 s in steps of
	// 10 ms; default 100ms.
	Advert Duration `yaml:"advert,omitempty"`
	// Source is the source address of advertisements; default: the interface's first address, or its link-local one for IPv6
	// multicast.
	Source string `yaml:"source,omitempty"`
	// Peers are the other routers' source addresses. Without any, advertisements are multicast and accepted from anyone on the
	// network.
	Peers []string `yaml:"peers,omitempty"`
	// Checksum selects the IPv4 checksum to send: keepalived (default) or rfc. Both are accepted.
	Checksum string `yaml:"checksum,omitempty"`
	// Way names the way whose backends decide whether this host is healthy; default: the first.
	Way string `yaml:"way,omitempty"`
}

const (
	minAdvert  = 10 * time.Millisecond
	maxAdvert  = time.Second
	advertStep = 10 * time.Millisecond
	maxVIPs    = 20 // Keepalived's limit
)

func (v VIP) withDefaults(ways []Way) VIP {
	v.Priority = cmp.Or(v.Priority, 100)
	v.Checksum = cmp.Or(v.Checksum, KeepalivedChecksum)
	if v.Way == "" && len(ways) > 0 {
		v.Way = ways[0].Name
	}
	set(&v.Advert, 100*time.Millisecond)
	return v
}

// Prefixes returns the parsed Addresses.
func (v VIP) Prefixes() (out []netip.Prefix) {
	for _, a := range v.Addresses {
		if p, err := netip.ParsePrefix(a); err == nil {
			out = append(out, p)
		}
	}
	return out
}

// VirtualAddresses returns the addresses of all virtual routers.
func (f File) VirtualAddresses() (out []netip.Addr) {
	for _, v := range f.VIPs {
		for _, p := range v.Prefixes() {
			out = append(out, p.Addr())
		}
	}
	return out
}

// SameRouter reports whether both have the same ID, interface and addresses, so that one can replace the other without a failover.
func (v VIP) SameRouter(o VIP) bool {
	return v.Interface == o.Interface && v.VRID == o.VRID && slices.Equal(v.Prefixes(), o.Prefixes())
}

func (f File) validateVIPs(p *problems) {
	routers, addresses := map[string]string{}, map[netip.Addr]string{}
	for i, v := range f.VIPs {
		place := fmt.Sprintf("vips[%d]", i)
		v.validate(p, place)
		if !slices.ContainsFunc(f.Ways, func(w Way) bool { return w.Name == v.Way }) {
			p.add(place+".way", "%q does not match any name in ways", v.Way)
		}
		for _, x := range v.Prefixes() {
			if other, is := addresses[x.Addr()]; is {
				p.add(place+".addresses", "%s is also an address of %s", x.Addr(), other)
			}
			addresses[x.Addr()] = place
			key := fmt.Sprint(v.Interface, v.VRID, x.Addr().Is4())
			if other, is := routers[key]; is && other != place {
				p.add(place+".vrid", "%d is already used on %s by %s", v.VRID, v.Interface, other)
			}
			routers[key] = place
		}
	}
}

func (v VIP) validate(p *problems, place string) {
	if v.Interface == "" || len(v.Interface) > 15 || !printable(v.Interface) {
		p.add(place+".interface", "%q is not the name of an interface", v.Interface)
	}
	between(p, place+".vrid", v.VRID, 1, 255)
	if v.Priority < 16 || v.Priority > 255 {
		p.add(place+".priority", "%d is not between 16 and 255; lower values are reserved for hosts that cannot reach a backend", v.Priority)
	}
	between(p, place+".advert", v.Advert.Std(), minAdvert, maxAdvert)
	if v.Advert.Std()%advertStep != 0 {
		p.add(place+".advert", "%v is not a multiple of %v, the unit of VRRP intervals", v.Advert.Std(), advertStep)
	}
	if v.Checksum != KeepalivedChecksum && v.Checksum != RFCChecksum {
		p.add(place+".checksum", "%q is neither %s nor %s", v.Checksum, KeepalivedChecksum, RFCChecksum)
	}
	v.validateAddresses(p, place)
}

func (v VIP) validateAddresses(p *problems, place string) {
	if n := len(v.Addresses); n < 1 || n > maxVIPs {
		p.add(place+".addresses", "there are %d; expected 1 to %d", n, maxVIPs)
		return
	}
	var four, six bool
	for i, a := range v.Addresses {
		x, err := netip.ParsePrefix(a)
		if at := x.Addr(); err != nil || !usable(at) {
			p.add(fmt.Sprintf("%s.addresses[%d]", place, i), "%q is not an IP address with a prefix length, such as 10.0.0.100/24", a)
		} else {
			four, six = four || at.Is4(), six || at.Is6()
		}
	}
	if four && six {
		p.add(place+".addresses", "IPv4 and IPv6 need separate virtual routers; next: write two entries, which may have the same vrid")
	}
	seen := map[netip.Addr]bool{}
	check := func(at, a string) {
		x, err := netip.ParseAddr(a)
		switch {
		case err != nil || !usable(x):
			p.add(at, "%q is not an IP address", a)
		case x.Is4() != four:
			p.add(at, "%s is not in the same IP family as the addresses", a)
		case seen[x]:
			p.add(at, "%s is listed twice; source and peers must be different hosts", a)
		case slices.ContainsFunc(v.Prefixes(), func(p netip.Prefix) bool { return p.Addr() == x }):
			p.add(at, "%s is the virtual IP itself; use the host's own address", a)
		}
		seen[x] = true
	}
	if v.Source != "" {
		check(place+".source", v.Source)
	}
	for i, a := range v.Peers {
		check(fmt.Sprintf("%s.peers[%d]", place, i), a)
	}
}

func usable(a netip.Addr) bool {
	return a.IsValid() && a.Zone() == "" && !a.Is4In6() && !a.IsUnspecified() && !a.IsLoopback() && !a.IsMulticast()
}

func printable(s string) bool {
	return !slices.ContainsFunc([]rune(s), func(r rune) bool { return r <= ' ' || r > '~' || r == '/' })
}
