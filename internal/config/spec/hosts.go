package spec

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/config/feature"
)

// validateHosts checks each host, and that no two are the same machine.
func validateHosts(r *report, c *Cluster) {
	names, reached, internal := map[string]string{}, map[string]string{}, map[string]string{}
	validateSSH(r, "spec.ssh", c.Spec.SSH)
	for i, h := range c.Spec.Hosts {
		path := item("spec.hosts", i)
		who := cmp.Or(h.Name, path)
		validateName(r, path+".name", h.Name)
		taken(r, names, path+".name", h.Name, path, "a unique name")
		if validateAddress(r, path, h) {
			s := c.HostSSH(h)
			route := fmt.Sprintf("%s port %d by %s", h.Address, cmp.Or(s.Port, 22), s.Jump)
			if owner, ok := reached[route]; ok {
				r.bad(path+".address", "a unique address", "%s is also used by %s", shown(h.Address), owner)
			} else {
				reached[route] = who
				taken(r, internal, internalPath(path, h), h.InternalAddress, who, "a unique address")
			}
		}
		validateNode(r, path, h)
		validateArch(r, path+".arch", h)
		if h.SSH != nil {
			validateSSH(r, path+".ssh", *h.SSH)
			validateEmptyOverrides(r, path+".ssh", c.Spec.SSH)
		}
	}
}

// taken reports a value that already has an owner, or else records who as its owner.
func taken(r *report, owners map[string]string, path, value, who, expected string) {
	if value == "" {
		return
	}
	if owner, ok := owners[value]; ok {
		r.bad(path, expected, "%s is also used by %s", shown(value), owner)
		return
	}
	owners[value] = who
}

func internalPath(path string, h Host) string {
	if h.InternalAddress == h.Address {
		return path + ".address"
	}
	return path + ".internalAddress"
}

func validateName(r *report, path, name string) {
	switch {
	case name == "":
		r.bad(path, "the host's name", "missing")
	case !isSubdomain(name):
		r.instead(path, AsName(name), "lowercase letters, digits, dashes and dots", "%s is not a valid node name", shown(name))
	case looksLikeIP(name):
		r.badIfNew(path, "a name; put the IP address in address", "%s is an address", shown(name))
	}
}

// validateAddress checks both addresses of a host, and reports whether they are usable.
func validateAddress(r *report, path string, h Host) bool {
	address := path + ".address"
	if h.Address == "" {
		r.bad(address, "an IP address or a DNS name", "missing")
		return false
	}
	if h.InternalAddress != h.Address {
		reach, member := validateReach(r, address, h.Address), validateMember(r, path+".internalAddress", h.InternalAddress)
		return reach && member
	}
	if !looksLikeIP(h.Address) && isSubdomain(strings.ToLower(h.Address)) {
		r.bad(path+".internalAddress", "the IP address for cluster traffic, since address is the DNS name "+h.Address, "missing")
		return false
	}
	return validateMember(r, address, h.Address)
}

// validateReach checks an address that only SSH uses.
func validateReach(r *report, path, address string) bool {
	if looksLikeIP(address) {
		_, ok := ipAddress(r, path, address)
		return ok
	}
	if !isSubdomain(strings.ToLower(address)) {
		r.bad(path, "an IP address or a DNS name", "%s is neither", shown(address))
		return false
	}
	return true
}

// validateMember checks an address that is used for cluster traffic.
func validateMember(r *report, path, address string) bool {
	a, ok := ipAddress(r, path, address)
	if a.Zone() != "" || a.Is6() && a.IsLinkLocalUnicast() {
		r.bad(path, "an internalAddress that is the same from every host", "%s is a link-local or zoned address, which only SSH can use",
			shown(address))
		return false
	}
	if ok && (a.IsLoopback() || a.IsUnspecified() || a.IsMulticast() || a == netip.AddrFrom4([4]byte{255, 255, 255, 255})) {
		r.bad(path, "an address that the other hosts can reach", "other hosts cannot reach this host at %s", address)
		return false
	}
	return ok
}

func ipAddress(r *report, path, s string) (netip.Addr, bool) {
	a, err := netip.ParseAddr(s)
	if err != nil {
		r.instead(path, addressIn(s), "an IP address such as 10.0.0.11 or fd00::11", "%s is not an IP address", shown(s))
	}
	return a, err == nil
}

// addressIn extracts the IPv4 address from a string that also has a user, a port or a prefix length. It returns "" if there is none.
func addressIn(s string) string {
	m := inAddress.FindStringSubmatch(s)
	if m == nil {
		return ""
	}
	parts := strings.Split(m[1], ".")
	for i, p := range parts {
		parts[i] = cmp.Or(strings.TrimLeft(p, "0"), "0")
	}
	a, _ := netip.ParseAddr(strings.Join(parts, "."))
	if !a.IsValid() {
		return ""
	}
	return a.String()
}

var inAddress = regexp.MustCompile(`(?:^|[^0-9.])([0-9]{1,3}(?:\.[0-9]{1,3}){3})(?:$|[^0-9.])`)

// validateSSH checks the fields that one ssh section sets.
func validateSSH(r *report, path string, s SSH) {
	if s.Port < 0 || s.Port > 65535 {
		r.bad(path+".port", "1 to 65535", "%d is not a port", s.Port)
	}
	if strings.ContainsAny(s.User, " \t\n@:"+opening) {
		r.bad(path+".user", "a user name", "%s is not valid", shown(s.User))
	}
	if s.Jump != "" && !isJump(s.Jump) {
		r.bad(path+".jump", "[user@]host[:port]", "%s is not a jump host", shown(s.Jump))
	}
}

// isJump reports whether s has the form [user@]host[:port].
func isJump(s string) bool {
	user, host, found := strings.Cut(s, "@")
	if !found {
		user, host = "root", s
	}
	if strings.Contains(host, ":") {
		h, port, err := net.SplitHostPort(host)
		n, perr := strconv.ParseUint(port, 10, 16)
		if err != nil || perr != nil || n == 0 {
			return false
		}
		host = h
	}
	_, err := netip.ParseAddr(host)
	return user != "" && !strings.ContainsAny(user, " :") && (err == nil || !looksLikeIP(host) && isSubdomain(strings.ToLower(host)))
}

// validateRoles checks the roles of all hosts together.
func validateRoles(r *report, c *Cluster) {
	if len(c.Spec.Hosts) == 0 {
		r.bad("spec.hosts", "at least one host with the role control-plane", "no hosts")
		return
	}
	external, unread := c.Spec.Etcd.Topology == TopologyExternal, false
	for i, h := range c.Spec.Hosts {
		path := item("spec.hosts", i) + ".roles"
		unread = unread || r.wasUnread(path)
		if len(h.Roles) == 0 {
			r.bad(path, "control-plane, worker or both", "%s has no roles", shown(h.Name))
		}
		seen := map[string]bool{}
		for j, role := range h.Roles {
			if seen[role] {
				r.note(Issue{Path: item(path, j), Problem: shown(role) + " is given twice", Next: "remove one"})
			}
			seen[role] = true
			if role == RoleEtcd && !external {
				validateEtcdOnly(r, c, item(path, j), h)
			}
		}
	}
	if len(c.ControlPlanes()) == 0 && !unread {
		r.bad("spec.hosts", "at least one; three tolerate the loss of one", "no host has the role control-plane")
	}
	members := len(c.EtcdHosts())
	if external && members == 0 && !unread {
		r.bad("spec.etcd.topology", "hosts with the role etcd", "no host has the role etcd")
	}
	warnEven(r, members)
}

const stackedEtcd = "etcd runs on the control plane nodes when spec.etcd.topology is stacked"

// validateEtcdOnly checks a host with the role etcd in a stacked topology.
func validateEtcdOnly(r *report, c *Cluster, path string, h Host) {
	problem, next := feature.EtcdOnlyMember.Refusal(r.origins), "make it a control plane node"
	switch {
	case len(h.Roles) > 1:
		problem, next = stackedEtcd, "remove the role, or set the topology to external"
	case problem == "" && (len(c.with(RoleEtcd)) > 1 || len(c.ControlPlanes()) < 2):
		// Anything but a single tiebreaker more likely means that the user forgot to set the topology.
		problem = stackedEtcd + ", plus at most one etcd-only member if there are two or more of them"
		next = "remove the host, or set the topology to external"
	}
	if problem != "" {
		r.note(Issue{Path: path, Problem: problem, Next: next})
	}
}

// warnEven warns about an even number of etcd members.
func warnEven(r *report, n int) {
	switch {
	case n == 0 || n%2 == 1:
	case n == 2:
		r.warn(Fragile, "spec.hosts", "1 or 3", "a 2-member etcd cluster needs both members: losing either stops the cluster, so it tolerates "+
			"no more failures than 1 member")
	default:
		r.warn(Fragile, "spec.hosts", fmt.Sprintf("%d or %d", n-1, n+1), "%d etcd members tolerate %s, the same as %d, and need %d of %d "+
			"for quorum",
			n, losses((n-1)/2), n-1, n/2+1, n)
	}
}

func losses(n int) string {
	if n == 1 {
		return "1 failure"
	}
	return fmt.Sprintf("%d failures", n)
}
