package observe

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/render/component"
)

// tunnels returns a note if pod traffic crosses a router, and so needs VXLAN.
func (o *Observation) tunnels() []string {
	for _, id := range o.Have.Critical() {
		in := o.Goal.Host(id).Inputs
		if far := in.Tunnelled(); len(far) > 0 && !in.Spec.Network.Tunnel {
			return []string{fmt.Sprintf("some hosts, such as %s and %s, are separated by a router, so traffic between their pods uses VXLAN; "+
				"allow UDP port %s between all nodes", id, far[0].Name, component.TunnelPort)}
		}
	}
	return nil
}

// unfitNetwork returns why a host's network configuration prevents IPv6 or dual stack, if any.
func unfitNetwork(want *goal.Host, f inspect.Facts) model.Problem {
	switch second := want.Node.SecondAddress; {
	case second != "" && f.Interfaces[second] == "":
		return model.Problemf("none of its interfaces has the address %s", second).
			WithFix("configure that address, or correct its secondAddress")
	case len(f.Advertised) > 0 && want.System.Sysctls[goal.ForwardIPv6] != "":
		return model.Problemf("it gets its IPv6 default route from router advertisements and would lose it once forwarding is enabled "+
			"for pods").
			WithFix("set the sysctl net/ipv6/conf/%s/accept_ra to 2 and make the setting persistent", f.Advertised[0])
	}
	return model.Problem{}
}

// otherNetwork describes a change from the last applied network settings that would break existing Services or pods, or returns "".
func otherNetwork(applied []byte, now spec.Network) model.Problem {
	var last struct {
		Spec struct {
			Network struct{ ServiceCIDR, CNI string }
		}
	}
	if yaml.Unmarshal(applied, &last) != nil {
		return model.Problem{}
	}
	was := last.Spec.Network
	for _, old := range spec.Ranges(was.ServiceCIDR) {
		if !slices.ContainsFunc(spec.Ranges(now.ServiceCIDR), func(p netip.Prefix) bool { return p.Addr() == old.Addr() }) {
			return model.Problemf("its Services use addresses from %s, which cannot be changed", old).
				WithFix("restore that value in spec.network.serviceCIDR")
		}
	}
	brought := func(cni string) bool { return cni == spec.CNIBridge || release.PluginAddress(cni) != "" }
	if name, _, _ := strings.Cut(was.CNI, "@"); brought(was.CNI) && brought(now.CNI) && !strings.HasPrefix(now.CNI, name) {
		return model.Problemf("its pods use the network %s, and quorate cannot migrate them to another", was.CNI).
			WithFix("restore that value in spec.network.cni")
	}
	return model.Problem{}
}

// CNI returns the CNI configuration of the first node that has one. A host without a running kubelet may have that of another cluster.
func (o *Observation) CNI() inspect.CNI {
	for _, id := range o.IDs() {
		if f := o.Facts[id]; f.Up(model.Kubelet) && len(f.CNI) > 0 {
			return f.CNI
		}
	}
	return nil
}
