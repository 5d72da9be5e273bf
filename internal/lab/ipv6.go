package lab

import (
	"fmt"
	"net/netip"
	"slices"
)

// six maps a lab's IPv4 address to its IPv6 address: 10.77.3.21 to fd77:3::21.
func six(a netip.Addr) netip.Addr {
	b := a.As4()
	return netip.MustParseAddr(fmt.Sprintf("fd77:%d::%d", b[2], b[3]))
}

func subnetPrefix6(subnet int) string { return six(addressIn(subnet, 0)).String() + "/64" }

func chooseFamilies(hosts []Host, o Options) error {
	for i := range hosts {
		switch h := &hosts[i]; {
		case o.IP == "" || o.IP == "4":
		case h.Machine:
			return fmt.Errorf("lab %s: virtual machines have IPv4 only", o.Name)
		case o.IP == "6":
			h.Address = six(h.Address)
		case o.IP == "dual":
			h.Second = six(h.Address)
		default:
			return fmt.Errorf("--ip %q: expected 4, 6 or dual", o.IP)
		}
	}
	return nil
}

func (l *Lab) hasIPv6() bool {
	return slices.ContainsFunc(l.Hosts, func(h Host) bool { return h.Address.Is6() || h.Second.Is6() })
}

// ranges returns the pod and Service CIDRs for the lab's cluster file.
func (l *Lab) ranges() string {
	switch {
	case l.Hosts[0].Address.Is6():
		return `podCIDR: "fd00:10:244::/48", serviceCIDR: "fd00:10:96::/112"`
	case l.hasIPv6():
		return `podCIDR: [10.244.0.0/16, "fd00:10:244::/48"], serviceCIDR: [10.96.0.0/12, "fd00:10:96::/112"]`
	}
	return "podCIDR: 10.244.0.0/16, serviceCIDR: 10.96.0.0/12"
}
