package spec

import (
	"cmp"
	"fmt"
	"math/big"
	"net/netip"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/util/lists"
)

// Network is the cluster's addressing and how pods reach each other.
type Network struct {
	// The pod address range, or for dual stack one range per IP family, with the hosts' family first. Must not overlap the
	// Service range or the hosts' addresses. On IPv6 hosts the default is fd00:10:244::/48.
	PodCIDR string `json:"podCIDR,omitempty" default:"10.244.0.0/16" list:","`
	// The Service address range, in the same form; /12 to /28, or /108 to /124. The first address is the API's and the tenth
	// is the cluster DNS server's. On IPv6 hosts the default is fd00:10:96::/112.
	ServiceCIDR          string `json:"serviceCIDR,omitempty" default:"10.96.0.0/12" list:","`
	NodeCIDRMaskSize     int    `json:"nodeCIDRMaskSize,omitempty" default:"24"` // the prefix length of each node's pod CIDR
	NodeCIDRMaskSizeIPv6 int    `json:"nodeCIDRMaskSizeIPv6,omitempty"`          // the same for IPv6; 64 by default
	// With cni bridge: use VXLAN between all hosts, for networks that drop packets with pod addresses.
	Tunnel bool `json:"tunnel,omitempty"`
	// The pod network. bridge: a bridge on each host with routes between them, and VXLAN across routers; none: you install one
	// later; flannel@VERSION or calico@VERSION, which quorate installs; or the path of a manifest.
	CNI           string `json:"cni,omitempty" default:"bridge"`
	ProxyMode     string `json:"proxyMode,omitempty" enum:"nftables,iptables,ipvs" default:"nftables"` // the mode of kube-proxy
	DNSDomain     string `json:"dnsDomain,omitempty" default:"cluster.local"`                          // the DNS domain for Service names
	NodePortRange string `json:"nodePortRange,omitempty" default:"30000-32767"`                        // the port range for NodePort Services

	// KeepsProxyMode means that an adopted cluster's file has no proxyMode. The default is no request to switch.
	KeepsProxyMode bool `json:"-"`
}

// The ranges of a cluster on IPv6 hosts whose file names none.
const pods6, services6 = "fd00:10:244::/48", "fd00:10:96::/112"

// Ranges are those of a podCIDR or serviceCIDR, the hosts' family first. What is none is left out.
func Ranges(list string) (out []netip.Prefix) {
	for text := range strings.SplitSeq(list, ",") {
		if p, err := netip.ParsePrefix(text); err == nil {
			out = append(out, p)
		}
	}
	return out
}

// DualStack says that pods have addresses of both families.
func (n Network) DualStack() bool { return strings.Contains(n.PodCIDR, ",") }

// ReadMaskSizes takes the sizes of the hosts' shares from the flags of a controller-manager.
func (n *Network) ReadMaskSizes(flag func(name string) string) {
	n.NodeCIDRMaskSize, _ = strconv.Atoi(cmp.Or(flag("node-cidr-mask-size"), flag("node-cidr-mask-size-ipv4")))
	n.NodeCIDRMaskSizeIPv6, _ = strconv.Atoi(flag("node-cidr-mask-size-ipv6"))
	if n.HasIPv6() && !n.DualStack() {
		n.NodeCIDRMaskSize, n.NodeCIDRMaskSizeIPv6 = 0, cmp.Or(n.NodeCIDRMaskSizeIPv6, n.NodeCIDRMaskSize)
	}
}

// ClearHostBits writes the ranges as Kubernetes reads them: it accepts 10.244.1.0/16 for 10.244.0.0/16.
func (n *Network) ClearHostBits() {
	for _, list := range []*string{&n.PodCIDR, &n.ServiceCIDR} {
		*list = strings.Join(lists.Map(strings.Split(*list, ","), func(s string) string {
			if p, err := netip.ParsePrefix(s); err == nil {
				return p.Masked().String()
			}
			return s
		}), ",")
	}
}

// HasPlugin says that cni names a plugin that quorate brings.
func (n Network) HasPlugin() bool { return release.PluginAddress(n.CNI) != "" }

// HasIPv6 says that pods have such an address.
func (n Network) HasIPv6() bool { return strings.Contains(n.PodCIDR, ":") }

// MaskSize is the size of a host's share of a range.
func (n Network) MaskSize(of netip.Prefix) int {
	if of.Addr().Is6() {
		return cmp.Or(n.NodeCIDRMaskSizeIPv6, 64)
	}
	return n.NodeCIDRMaskSize
}

// share is the i-th of a range, counted from 0.
func (n Network) share(of netip.Prefix, i *big.Int) (netip.Prefix, error) {
	size := n.MaskSize(of)
	if size > of.Addr().BitLen() || i.Sign() < 0 || i.BitLen() > size-of.Bits() {
		return netip.Prefix{}, fmt.Errorf("podCIDR %s has no subnet number %d of size /%d", of, i, size)
	}
	return netip.PrefixFrom(advance(of.Masked().Addr(), new(big.Int).Lsh(i, uint(of.Addr().BitLen()-size))), size), nil
}

// SecondCIDR is the share of the second range that has the number of one of the first, so that
// nobody has to remember it. It is "" without dual stack.
func (n Network) SecondCIDR(first string) (string, error) {
	all, own := Ranges(n.PodCIDR), Ranges(first)
	if len(all) < 2 || len(own) == 0 {
		return "", nil
	}
	i := new(big.Int).SetBytes(own[0].Addr().AsSlice())
	i.Sub(i, new(big.Int).SetBytes(all[0].Addr().AsSlice()))
	p, err := n.share(all[1], i.Rsh(i, uint(own[0].Addr().BitLen()-own[0].Bits())))
	return p.String(), err
}

// canonical writes an IPv6 address, range or address with port as programs print it. All else stays.
func canonical(s string) string {
	if !strings.Contains(s, ":") {
		return s
	}
	if a, err := netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(s, "["), "]")); err == nil {
		return a.Unmap().String()
	}
	if p, err := netip.ParsePrefix(s); err == nil {
		return p.String()
	}
	if at, err := netip.ParseAddrPort(s); err == nil && at.Addr().Is6() {
		return at.String()
	}
	return s
}

// canonicalAddresses does so for a file whose hosts are its own copy, and chooses ranges of their family.
func (s *Spec) canonicalAddresses() {
	for i := range s.Hosts {
		h := &s.Hosts[i]
		h.Address, h.InternalAddress, h.SecondAddress = canonical(h.Address), canonical(h.InternalAddress), canonical(h.SecondAddress)
	}
	s.ControlPlaneEndpoint = canonical(s.ControlPlaneEndpoint)
	s.FormerEndpoints, s.CertSANs = lists.Map(s.FormerEndpoints, canonical), lists.Map(s.CertSANs, canonical)
	for list, six := range map[*string]string{&s.Network.PodCIDR: pods6, &s.Network.ServiceCIDR: services6} {
		*list = strings.Join(lists.Map(strings.Fields(strings.ReplaceAll(*list, ",", " ")), canonical), ",")
		if *list == "" && onIPv6(s.Hosts) {
			*list = six
		}
	}
}

func onIPv6(hosts []Host) bool {
	if len(hosts) == 0 {
		return false
	}
	a, _ := netip.ParseAddr(canonical(hosts[0].Internal()))
	return a.Is6()
}

func family(a netip.Addr) string {
	if a.Is6() {
		return "IPv6"
	}
	return "IPv4"
}

func families(ranges []netip.Prefix) string {
	return strings.Join(lists.Map(ranges, func(p netip.Prefix) string { return family(p.Addr()) }), " and ")
}

// validateFamilies: hosts speak the first family of the ranges with each other, and nodes have the second too.
func validateFamilies(r *report, c *Cluster, pods, services []netip.Prefix) {
	// A network plugin of others may take its ranges from elsewhere.
	if before := len(r.issues); families(pods) != families(services) {
		r.badIfNew("spec.network.serviceCIDR", "the same IP families in the same order", "it is %s, and podCIDR is %s", families(services),
			families(pods))
		if len(r.issues) > before { // the rule applies, and errors about the hosts would only follow from it
			return
		}
	}
	first, seconds := services[0].Addr(), map[string]string{}
	for i, h := range c.Spec.Hosts {
		path := item("spec.hosts", i)
		if a, err := netip.ParseAddr(h.InternalAddress); err == nil && a.Is6() != first.Is6() {
			r.bad(internalPath(path, h), "the same IP family for all hosts and the primary ranges",
				"%s is %s, and serviceCIDR %s is %s", a, family(a),
				services[0], family(first))
		}
		path += ".secondAddress"
		switch node := h.Has(RoleControlPlane) || h.Has(RoleWorker); {
		case h.SecondAddress == "" && node && len(services) == 2 && !c.IsFound(h.Name):
			r.bad(path, "its "+family(services[1].Addr())+" address, for dual stack", "missing")
		case h.SecondAddress == "" || !validateMember(r, path, h.SecondAddress):
		case netip.MustParseAddr(h.SecondAddress).Is6() == first.Is6():
			r.bad(path, "an address of the other IP family", "%s is %s, like the primary ranges", h.SecondAddress, family(first))
		default:
			taken(r, seconds, path, h.SecondAddress, h.Name, "a unique address")
		}
	}
}
