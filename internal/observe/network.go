package observe

import (
	"fmt"

	"quorate.dev/quorate/internal/component"
	"quorate.dev/quorate/internal/goal"
	"quorate.dev/quorate/internal/observe/probe"
)

// tunnels says that pods cross routers, and what that needs.
func (o *Observation) tunnels() []string {
	for _, id := range o.Have.Critical() {
		sc := o.Goal.Host(id).Scene
		if far := sc.Tunnelled(); len(far) > 0 && !sc.Spec.Network.Tunnel {
			return []string{fmt.Sprintf("a router lies between hosts such as %s and %s, so traffic between their pods uses VXLAN; let UDP port %s "+
				"through between all nodes", id, far[0].Name, component.TunnelPort)}
		}
	}
	return nil
}

// unfitNetwork says what of a host's network stands in the way of IPv6 or dual stack; "" for nothing.
func unfitNetwork(want *goal.Host, f probe.Facts) string {
	switch second := want.Node.SecondAddress; {
	case second != "" && f.Interfaces[second] == "":
		return "none of its interfaces has the address " + second + "; set that up, or correct its secondAddress"
	case len(f.Advertised) > 0 && want.System.Sysctls[goal.ForwardIPv6] != "":
		return fmt.Sprintf("it learns its IPv6 router from advertisements, and would lose it once it forwards for pods; "+
			"set the sysctl net/ipv6/conf/%s/accept_ra to 2, for later boots too", f.Advertised[0])
	}
	return ""
}
