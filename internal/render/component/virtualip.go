package component

import (
	"time"

	"quorate.dev/quorate/internal/lb/config"
)

// highestPriority is the VRRP priority of the first host in the cluster file that can hold the virtual IP. 255 is reserved for the
// address owner.
const highestPriority = 200

// lowestPriority is the lowest configured priority. Lower ones are for hosts that cannot reach an API server.
const lowestPriority = 16

// vrrpPart returns the VRRP priority of Self, and its unicast peers. With multicast, there are no peers.
func (c Inputs) vrrpPart() (priority int, peers []string) {
	for i, n := range c.Holders() {
		if n.Name == c.Self.Name {
			priority = max(highestPriority-i, lowestPriority)
		} else if !c.Spec.LoadBalancer.VIP.Multicast {
			peers = append(peers, n.Address)
		}
	}
	return priority, peers
}

// virtualRouter returns quorate-lb's VRRP configuration. It uses the same router ID and protocol version as Keepalived, so that either
// can replace the other one host at a time.
func virtualRouter(in Inputs) []config.VIP {
	if !in.Holds() {
		return nil
	}
	vip := in.Spec.LoadBalancer.VIP
	priority, peers := in.vrrpPart()
	return []config.VIP{{
		Interface: in.vipInterface(), VRID: vip.VRID, Addresses: []string{vip.Prefix().String()}, Priority: priority, Preempt: vip.Preempt,
		Advert: config.Duration(time.Duration(vip.AdvertMilliseconds) * time.Millisecond), Source: in.Self.Address, Peers: peers, Way: APIWay,
	}}
}

// capabilities returns the capabilities that quorate-lb needs to assign the virtual IP, and to send VRRP and ARP packets.
func capabilities(in Inputs) []string {
	if !in.Holds() {
		return nil
	}
	return []string{"CAP_NET_ADMIN", "CAP_NET_RAW"}
}

// holding returns the extra unit file lines for a host that can hold the virtual IP. The address is removed however the process exits.
func holding(in Inputs, binary string) []string {
	if !in.Holds() {
		return nil
	}
	return []string{"RestrictAddressFamilies=AF_PACKET", "ExecStopPost=-" + binary + " -config " + in.Layout.Balancer.Config + " -takeoff"}
}
