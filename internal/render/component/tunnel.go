package component

import (
	"crypto/sha256"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/util/lists"
)

// Routers do not know the pod CIDRs, so pod traffic that crosses one is tunneled with VXLAN (RFC 7348). Address learning is off: the MAC
// address of each tunnel endpoint is derived from the host's name. Pods keep their MTU, so that they need no restart when a remote host
// joins. TCP adapts through MSS clamping, and other protocols through path MTU discovery on the pod's host.
const (
	TunnelPort = "4789"
	TunnelLink = "quorate0"
)

// far reports whether the route to a node's pods uses the tunnel.
func (c Inputs) far(n topology.Node) bool {
	routed := func(address string) bool {
		a, err := netip.ParseAddr(address)
		return err == nil && !slices.ContainsFunc(c.Near, func(p netip.Prefix) bool { return p.Contains(a) })
	}
	return c.Spec.Network.Tunnel || len(c.Near) > 0 && (routed(n.Address) || n.SecondAddress != "" && routed(n.SecondAddress))
}

// Tunnelled returns the nodes whose pods Self reaches over VXLAN.
func (c Inputs) Tunnelled() []topology.Node {
	return topology.ByName(lists.Where(slices.Concat(c.Nodes, c.Leaving), func(n topology.Node) bool {
		return n.Name != c.Self.Name && n.PodCIDR != "" && c.Self.PodCIDR != "" && c.far(n)
	}))
}

func macOf(n topology.Node) net.HardwareAddr {
	sum := sha256.Sum256([]byte(n.Name))
	return append(net.HardwareAddr{2}, sum[:5]...)
}

// tunnelCommands returns the commands that create the host's tunnel endpoint. It inherits its MTU from the underlying interface, and has
// an address in the host's pod CIDR, so that replies to the host also use the tunnel.
func tunnelCommands(in Inputs, far []topology.Node) (out []string) {
	if len(far) == 0 {
		return nil
	}
	out = append(out, fmt.Sprintf("-/sbin/ip link add %s address %s type vxlan id %s dstport %s local %s dev %s nolearning",
		TunnelLink, macOf(in.Self), routeProtocol, TunnelPort, in.Self.Address, edit.Quote(in.Interface)))
	for _, p := range podCIDRsOf(in.Self) {
		out = append(out, fmt.Sprintf("/sbin/ip address replace %s dev %s%s", p.Addr(), TunnelLink, byFamily(p.Addr(), "", " nodad")))
	}
	return append(out, "/sbin/ip link set "+TunnelLink+" up", "/sbin/bridge -batch "+in.Layout.PodNetwork.Tunnels)
}

// tunnelEnds returns a bridge -batch script with a forwarding entry for each remote endpoint.
func tunnelEnds(far []topology.Node) (out []byte) {
	for _, n := range far {
		out = fmt.Appendf(out, "fdb replace %s dev %s dst %s self permanent\n", macOf(n), TunnelLink, n.Address)
	}
	return out
}

// tunnelRoutes returns the ip -batch lines for the routes to a node's pods. A trailing comment records the node's address for later
// observations.
func tunnelRoutes(n topology.Node) (out []string) {
	mac, addresses := macOf(n), []string{n.Address, n.SecondAddress}
	for i, p := range podCIDRsOf(n) {
		hop := byFamily(p.Addr(), p.Addr().String(), fmt.Sprintf("fe80::%x:%x:%x", []byte(mac[:2]), []byte(mac[2:4]), []byte(mac[4:])))
		out = append(out, fmt.Sprintf("neighbour replace %s lladdr %s dev %s nud permanent", hop, mac, TunnelLink),
			fmt.Sprintf("route replace %s via %s dev %s onlink proto %s # %s", p, hop, TunnelLink, routeProtocol, addresses[i]))
	}
	return out
}

// tunnelFilter returns the nftables rules that accept packets with the tunnel's VNI only from its other endpoints, because VXLAN has no
// authentication. They also clamp the MSS. They have their own table which, like the link, remains after the last remote host has left.
func tunnelFilter(in Inputs, far []topology.Node) (text string) {
	if len(far) == 0 {
		return ""
	}
	ends := lists.Map(far, func(n topology.Node) string { return n.Address })
	for i, p := range podCIDRsOf(in.Self) {
		family, from := byFamily(p.Addr(), "ip", "ip6"), ""
		if i == 0 {
			from = fmt.Sprintf("%s saddr != { %s } ", family, strings.Join(ends, ", "))
		}
		text += fmt.Sprintf(`table %[1]s quorate-tunnel
delete table %[1]s quorate-tunnel
table %[1]s quorate-tunnel {
  chain ends {
    type filter hook input priority filter; policy accept;
    udp dport %s @th,96,24 %s %sdrop
  }
  chain segments {
    type filter hook forward priority mangle; policy accept;
    oifname %q tcp flags & syn == syn tcp option maxseg size set rt mtu
  }
}
`, family, TunnelPort, routeProtocol, from, TunnelLink)
	}
	return text
}
