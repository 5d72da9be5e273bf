package vip

import (
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"os"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/util/lists"
)

// put adds an address to an interface, unless it is there. An IPv6 address skips duplicate address detection, which the probe and VRRP
// replace. It is marked deprecated, so that it accepts connections but is never the source address of outgoing ones.
func put(index int, p netip.Prefix) error {
	a := &netlink.Addr{IPNet: ipNet(p)}
	if p.Addr().Is6() {
		a.Flags, a.ValidLft, a.PreferedLft = unix.IFA_F_NODAD, math.MaxInt32, 0
	}
	err := netlink.AddrReplace(&netlink.Dummy{LinkAttrs: netlink.LinkAttrs{Index: index}}, a)
	if err != nil {
		return fmt.Errorf("set the address %s: %w", p, err)
	}
	return nil
}

// removeAddresses removes addresses from any interface, resets their connections, and returns those that were present.
func removeAddresses(all []netip.Prefix) (there []netip.Prefix, err error) {
	found, err := find(all)
	if err != nil {
		return nil, err
	}
	if len(found) > 0 {
		cut(all)
	}
	var failed []error
	for _, f := range found {
		if only, err := onlyAddress(f, all); err != nil || only {
			failed = append(failed, err)
			if only {
				failed = append(failed, fmt.Errorf("%s was not removed: it is its interface's only address, so it is not a virtual IP; next: "+
					"configure a different one", f.IPNet))
			}
			continue
		}
		err := netlink.AddrDel(&netlink.Dummy{LinkAttrs: netlink.LinkAttrs{Index: f.LinkIndex}}, &netlink.Addr{IPNet: f.IPNet})
		if err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) {
			failed = append(failed, fmt.Errorf("remove the address %s: %w", f.IPNet, err))
			continue
		}
		there = append(there, prefix(f.IPNet))
	}
	return there, errors.Join(failed...)
}

// find locates addresses on all interfaces, whatever their prefix length. It skips the one on which kube-proxy, in IPVS mode, puts the
// external addresses of Services on every node.
func find(all []netip.Prefix) ([]netlink.Addr, error) {
	if len(all) == 0 {
		return nil, nil
	}
	there, err := list(0, family(all[0].Addr()))
	return lists.Where(there, func(a netlink.Addr) bool { return among(all, address(a.IP)) && !ofKubeProxy(a) }), err
}

func ofKubeProxy(a netlink.Addr) bool {
	link, err := netlink.LinkByIndex(a.LinkIndex)
	return err == nil && link.Attrs().Name == "kube-ipvs0"
}

// onlyAddress reports whether an interface has no other address of the family. One of these is then the host's own, and removing
// it would make the host unreachable.
func onlyAddress(a netlink.Addr, virtual []netip.Prefix) (bool, error) {
	all, err := list(a.LinkIndex, family(address(a.IP)))
	return err == nil && !slices.ContainsFunc(all, func(o netlink.Addr) bool { return !among(virtual, address(o.IP)) }), err
}

func among(all []netip.Prefix, a netip.Addr) bool {
	return slices.ContainsFunc(all, func(p netip.Prefix) bool { return p.Addr() == a })
}

// list returns the addresses of an interface, or of all interfaces for 0. It retries if they change during the dump.
func list(index, family int) (all []netlink.Addr, err error) {
	var link netlink.Link
	if index != 0 {
		link = &netlink.Dummy{LinkAttrs: netlink.LinkAttrs{Index: index}}
	}
	for range 5 {
		if all, err = netlink.AddrList(link, family); !errors.Is(err, netlink.ErrDumpInterrupted) {
			break
		}
	}
	if err != nil {
		return nil, fmt.Errorf("list the addresses of this host: %w", err)
	}
	return all, nil
}

// place is a virtual router's interface and source address.
type place struct {
	iface *net.Interface
	local netip.Addr
}

// errNotReady means that the interface is currently unusable.
var errNotReady = errors.New("not ready")

// locate finds the interface and the source address for advertisements.
func locate(v config.VIP) (place, error) {
	iface, err := net.InterfaceByName(v.Interface)
	if err != nil {
		return place{}, fmt.Errorf("%w: there is no interface %s", errNotReady, v.Interface)
	}
	if iface.Flags&net.FlagUp == 0 || iface.Flags&net.FlagRunning == 0 {
		return place{}, fmt.Errorf("%w: the interface %s is down", errNotReady, v.Interface)
	}
	virtual := v.Prefixes()
	own, err := list(iface.Index, family(virtual[0].Addr()))
	if err != nil {
		return place{}, err
	}
	var local netip.Addr
	for _, a := range own {
		x := address(a.IP)
		if among(virtual, x) || a.Flags&unix.IFA_F_TENTATIVE != 0 {
			continue
		}
		if suits(v, x) && !local.IsValid() {
			local = x
		}
	}
	if !local.IsValid() {
		what := "an address of its own"
		if v.Source != "" {
			what = "the address " + v.Source
		}
		return place{}, fmt.Errorf("%w: the interface %s does not have %s", errNotReady, v.Interface, what)
	}
	return place{iface, local}, nil
}

// suits reports whether an address of the interface can be the source of advertisements.
func suits(v config.VIP, a netip.Addr) bool {
	if v.Source != "" {
		return a.String() == v.Source
	}
	if a.Is6() {
		return a.IsLinkLocalUnicast() == (len(v.Peers) == 0)
	}
	return true
}

func family(a netip.Addr) int {
	if a.Is4() {
		return netlink.FAMILY_V4
	}
	return netlink.FAMILY_V6
}

func ipNet(p netip.Prefix) *net.IPNet {
	return &net.IPNet{IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())}
}

func prefix(n *net.IPNet) netip.Prefix {
	bits, _ := n.Mask.Size()
	return netip.PrefixFrom(address(n.IP), bits)
}

// RemoveAddresses removes a configuration's virtual IPs from this host, if present. It runs after the service has stopped, for any
// reason.
func RemoveAddresses(all []config.VIP) ([]netip.Prefix, error) {
	var there []netip.Prefix
	var failed []error
	for _, v := range all {
		t, err := removeAddresses(v.Prefixes())
		there, failed = append(there, t...), append(failed, err)
	}
	if err := errors.Join(failed...); err != nil {
		return there, fmt.Errorf("pid %d: %w", os.Getpid(), err)
	}
	return there, nil
}
