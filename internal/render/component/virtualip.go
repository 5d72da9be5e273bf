package component

import (
	"time"

	"quorate.dev/quorate/internal/lb/config"
)

// highestPriority is that of the first host of the file that may hold the virtual
// address; 255 would be the owner's of the address.
const highestPriority = 200

// lowestPriority: below 16 are hosts without a way to an API server.
const lowestPriority = 16

// vrrpPart is Self's priority, and the others that it speaks to; none by multicast.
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

// virtualRouter is quorate-lb's part in the virtual address. It has the same number
// and speaks the same version as Keepalived, so that one can take over from the
// other host by host.
func virtualRouter(sc Inputs) []config.VIP {
	if !sc.Holds() {
		return nil
	}
	vip := sc.Spec.LoadBalancer.VIP
	priority, peers := sc.vrrpPart()
	return []config.VIP{{
		Interface: sc.vipInterface(), VRID: vip.VRID, Addresses: []string{vip.Prefix().String()}, Priority: priority, Preempt: vip.Preempt,
		Advert: config.Duration(time.Duration(vip.AdvertMilliseconds) * time.Millisecond), Source: sc.Self.Address, Peers: peers, Way: APIWay,
	}}
}

// capabilities are those that holding an address takes: to set it, and to speak
// VRRP and ARP.
func capabilities(sc Inputs) []string {
	if !sc.Holds() {
		return nil
	}
	return []string{"CAP_NET_ADMIN", "CAP_NET_RAW"}
}

// holding are more lines of its unit. The address goes when the process ends,
// however that ends.
func holding(sc Inputs, program string) []string {
	if !sc.Holds() {
		return nil
	}
	return []string{"RestrictAddressFamilies=AF_PACKET", "ExecStopPost=-" + program + " -config " + sc.Layout.Balancer.Config + " -takeoff"}
}
