package spec

import (
	"errors"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
)

// interfaceName is what Linux takes as one, without what a configuration file
// would read in its own way.
var interfaceName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,14}$`)

// validateBalancer checks what stands in front of the API servers, and the hosts
// that it runs on.
func validateBalancer(r *report, c *Cluster) {
	const path = "spec.loadBalancer"
	lb := c.Spec.LoadBalancer
	validateBalancerRoles(r, c)
	within(r, path+".resetDelaySeconds", lb.ResetDelaySeconds, 0, 60)
	if lb.ResetDelaySeconds != 0 && lb.Kind != BuiltinBalancer && lb.Kind != LocalBalancer {
		r.note(Issue{Path: path + ".resetDelaySeconds", Problem: "only quorate-lb uses it, but the kind is " + lb.Kind, Next: "remove it"})
	}
	if lb.VIP != nil {
		validateVIP(r, c, path+".vip", lb.VIP)
	}
	if lb.HAProxy != nil && lb.Kind == HAProxyBalancer {
		validateHAProxy(r, path+".haproxy", lb.HAProxy)
	}
	switch {
	case lb.Kind == HAProxyBalancer && lb.VIP == nil:
		r.bad(path+".vip", "the address that the load balancers share, such as {address: 10.0.0.100/24}", "missing")
	case lb.VIP != nil && !lb.HasVIP():
		r.bad(path+".vip", "kind builtin or haproxy, or no vip", "kind %s has no virtual IP", lb.Kind)
	}
	if lb.Kind != HAProxyBalancer && lb.HAProxy != nil {
		r.note(Issue{Path: path + ".haproxy", Problem: "these options are for kind haproxy, but the kind is " + lb.Kind, Next: "remove them"})
	}
}

func validateBalancerRoles(r *report, c *Cluster) {
	lb := c.Spec.LoadBalancer
	for i, h := range c.Spec.Hosts {
		path := item("spec.hosts", i) + ".roles"
		if !h.Has(RoleLoadBalancer) {
			continue
		}
		if slices.ContainsFunc(h.Roles, func(role string) bool { return role != RoleLoadBalancer }) {
			r.bad(path, "dedicated hosts for load balancers", "%s also has other roles", shown(h.Name))
		}
		if !lb.HasVIP() {
			r.warn(Unused, path, "", "%s would have nothing to balance: only loadBalancer.kind haproxy, or builtin with a vip, uses dedicated hosts",
				shown(h.Name))
		}
	}
	switch n := len(c.LoadBalancers()); {
	case n == 0 && lb.Kind == HAProxyBalancer:
		r.bad("spec.hosts", "two or more hosts with the role load-balancer, for loadBalancer.kind haproxy", "no host has that role")
	case n == 1 && lb.Kind == HAProxyBalancer:
		r.warn(Fragile, "spec.hosts", "two or more load balancers", "losing the only load balancer cuts off every worker")
	case n == 1 && lb.HasVIP():
		r.warn(Fragile, "spec.hosts", "two or more load balancers", "losing the only load balancer takes down the virtual IP")
	}
}

func validateVIP(r *report, c *Cluster, path string, v *VIP) {
	p, err := netip.ParsePrefix(v.Address)
	switch {
	case v.Address == "":
		r.bad(path+".address", "an address with a prefix length, such as 10.0.0.100/24", "missing")
	case err != nil:
		r.bad(path+".address", "an address with a prefix length, such as 10.0.0.100/24", "%s is not valid", shown(v.Address))
	case p.Addr().Is6() != onIPv6(c.Spec.Hosts):
		r.bad(path+".address", "an address in the same IP family as the hosts", "%s is %s", shown(v.Address), family(p.Addr()))
	case p.Addr().Is6() && v.PasswordFile != "":
		r.bad(path+".passwordFile", "no password", "VRRP over IPv6 has no authentication")
	case validateMember(r, path+".address", p.Addr().String()):
		validateVIPAddress(r, c, path+".address", p)
	}
	if v.Interface != "" && !interfaceName.MatchString(v.Interface) {
		r.bad(path+".interface", "the name of a network interface, such as eth0", "%s is not valid", shown(v.Interface))
	}
	within(r, path+".vrid", v.VRID, 1, 255)
	slowest := 40_000
	if c.Spec.LoadBalancer.Kind == BuiltinBalancer {
		slowest = 1000
		if v.PasswordFile != "" {
			r.bad(path+".passwordFile", "no password, or kind haproxy", "quorate-lb uses VRRP version 3, which has no authentication")
			return
		}
	}
	within(r, path+".advertMilliseconds", v.AdvertMilliseconds, 10, slowest)
	if v.PasswordFile != "" && v.AdvertMilliseconds%1000 != 0 {
		r.bad(path+".advertMilliseconds", "whole seconds, or no password", "a password requires VRRP version 2, which does not support %d ms",
			v.AdvertMilliseconds)
	}
	if v.AdvertMilliseconds%10 != 0 {
		r.bad(path+".advertMilliseconds", "a multiple of 10", "VRRP counts in hundredths of a second, and %d is not valid", v.AdvertMilliseconds)
	}
}

// validateVIPAddress checks that the address is free, and next to the hosts'.
func validateVIPAddress(r *report, c *Cluster, path string, p netip.Prefix) {
	near := false
	for i, h := range c.Spec.Hosts {
		for _, a := range addresses(item("spec.hosts", i), h) {
			if a.addr == p.Addr() {
				r.bad(path, "an address that no host has", "%s is the address of %s", p.Addr(), h.Name)
			}
		}
		if a, err := netip.ParseAddr(h.InternalAddress); err == nil && c.holds(h) {
			near = near || p.Contains(a)
		}
	}
	for _, of := range Ranges(c.Spec.Network.PodCIDR + "," + c.Spec.Network.ServiceCIDR) {
		hasHost := slices.ContainsFunc(c.Spec.Hosts, func(h Host) bool { // validateApart reports that
			a, err := netip.ParseAddr(h.InternalAddress)
			return err == nil && of.Contains(a)
		})
		if of.Contains(p.Addr()) && !hasHost {
			r.bad(path, "an address in the hosts' network", "%s is inside %s, which is reserved for pods and Services", p.Addr(), of)
		}
	}
	if !near && slices.ContainsFunc(c.Spec.Hosts, c.holds) {
		r.warn(Fragile, path, "", "no host that can hold the virtual IP has an address in %s: the virtual IP is announced with ARP, which only "+
			"works in those hosts' own subnet", p.Masked())
	}
}

func validateHAProxy(r *report, path string, o *HAProxy) {
	for _, v := range []struct {
		key          string
		n, low, high int
	}{
		{"maxConnections", o.MaxConnections, 100, 60_000},
		{"serverMaxConnections", o.ServerMaxConnections, 0, 60_000},
		{"serverMaxQueue", o.ServerMaxQueue, 0, 60_000},
		{"slowStartSeconds", o.SlowStartSeconds, 1, 600},
		{"checkMilliseconds", o.CheckMilliseconds, 100, 5000},
		{"connectSeconds", o.ConnectSeconds, 1, 10},
		{"queueSeconds", o.QueueSeconds, 1, 60},
		{"idleMinutes", o.IdleMinutes, 10, 24 * 60},
		{"statsPort", o.StatsPort, 1, 65535},
	} {
		within(r, path+"."+v.key, v.n, v.low, v.high)
	}
}

// validateHAProxyPort checks the endpoint's port on the hosts that balance.
func validateHAProxyPort(r *report, c *Cluster, path string, port int) {
	taken := map[string]string{"22": "SSH"}
	if o := c.Spec.LoadBalancer.HAProxy; o != nil {
		taken[strconv.Itoa(o.StatsPort)] = "the HAProxy statistics page"
	}
	if user, used := taken[strconv.Itoa(port)]; used {
		r.bad(path, "another port, such as 6443", "port %d is used by %s on the same host", port, user)
	}
}

func within(r *report, path string, n, low, high int) {
	if n < low || n > high {
		r.bad(path, strconv.Itoa(low)+" to "+strconv.Itoa(high), "%d is out of range", n)
	}
}

var vrrpPassword = regexp.MustCompile(`^[A-Za-z0-9]{1,8}$`)

// CheckVRRPPassword says what of a password VRRP cannot carry.
func CheckVRRPPassword(text string) error {
	if !vrrpPassword.MatchString(text) {
		return errors.New("a VRRP password must be 1 to 8 letters and digits, but the file contains something else")
	}
	return nil
}

// VIP is a virtual IP that load balancers share using VRRP.
type VIP struct {
	// The address with its network's prefix length, such as 10.0.0.100/24. It must not belong to any host.
	Address string `json:"address"`
	// The network interface to assign it to; by default the one that has the host's internalAddress.
	Interface string `json:"interface,omitempty"`
	// The virtual router ID, 1 to 255. It must be unique among the VRRP routers in the network.
	VRID int `json:"vrid,omitempty" default:"51"`
	// A file with a password of 1 to 8 letters and digits. This selects VRRP version 2, which sends the password in clear
	// text; otherwise version 3 is used, which has no authentication.
	PasswordFile string `json:"passwordFile,omitempty"`
	// The interval between VRRP advertisements: 1000 by default, 100 with quorate-lb. The virtual IP fails over after three
	// missed advertisements. With a password it must be a whole number of seconds.
	AdvertMilliseconds int `json:"advertMilliseconds,omitempty"`
	// Move the virtual IP back to the first load balancer when that one recovers. By default it stays where it is.
	Preempt bool `json:"preempt,omitempty"`
	// Send advertisements by multicast (224.0.0.18) instead of unicast.
	Multicast bool `json:"multicast,omitempty"`
}
