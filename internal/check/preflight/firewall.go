package preflight

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/finding"
)

// opening is inbound traffic that a host's firewall must allow.
type opening struct {
	from     string // an address or a CIDR; "" for any source
	port     string // "" if the protocol has no ports
	protocol string
}

// openings returns the inbound traffic that a host needs, given its roles and the other hosts.
func openings(t Target, all []Target, o Options) (out []opening) {
	at := o.Layout
	allow := func(needed bool, from, port, protocol string) {
		if one := (opening{from, port, protocol}); needed && !slices.Contains(out, one) {
			out = append(out, one)
		}
	}
	add := func(needed bool, from, port string) { allow(needed, from, port, "tcp") }
	add(t.Roles.Has(model.ControlPlane), "", at.APIServer.Port)
	add(t.EndpointPort != "", "", t.EndpointPort)
	for _, pods := range spec.Ranges(o.Pods) {
		add(t.Roles.Node(), pods.String(), at.Kubelet.Port)
	}
	if t.Tunnelled != nil {
		for _, n := range t.Tunnelled() {
			allow(true, n.Address, component.TunnelPort, "udp")
		}
	}
	for _, p := range all {
		if p.ID == t.ID {
			continue
		}
		control, member := p.Roles.Has(model.ControlPlane), p.Roles.Has(model.EtcdHost)
		add(t.Roles.Has(model.EtcdHost) && (control || member), p.Address, at.Etcd.ClientPort)
		add(t.Roles.Has(model.EtcdHost) && member, p.Address, at.Etcd.PeerPort)
		// Traffic to kubelets from a pod, such as metrics-server, has its node's address as the source.
		add(t.Roles.Node() && (control || o.Metrics && p.Roles.Node()), p.Address, at.Kubelet.Port)
		add(t.PeerPort != "" && p.PeerPort != "", p.Address, t.PeerPort)
		allow(t.VRRP && p.VRRP, p.Address, "", "vrrp")
		for _, traffic := range o.Plugin.traffic() {
			allow(t.Roles.Node() && p.Roles.Node(), p.Address, traffic.port, traffic.protocol)
		}
	}
	return out
}

// firewalls reports the commands that would allow the cluster's traffic through a host's firewall. The operator has to run them: quorate
// never changes a firewall.
func firewalls(t Target, h Host, all []Target, o Options) (out finding.List) {
	advice := "unless other rules already allow this traffic, run on the host as root: "
	if t.Roles.Node() && o.Plugin.external() && len(o.Plugin.traffic()) == 0 {
		advice = "allow your network plugin's traffic between the nodes, as its documentation describes; also, " + advice
	}
	note := func(seen string, commands []string) {
		if len(commands) > 0 {
			out.Addf(finding.Warning, "firewall", advice+strings.Join(commands, "; "), "%s", seen)
		}
	}
	if t.Roles.Node() && o.Plugin.otherRange {
		advice = "allow traffic from and to your network plugin's pod range, which is not " + o.Pods + "; also, " + advice
	}
	if !t.Roles.Node() || o.Plugin.otherRange {
		o.Pods = ""
	}
	if slices.Contains(h.firewalls, "ufw") {
		note("ufw is active", slices.DeleteFunc(ufwRules(openings(t, all, o), o.Pods), func(rule string) bool {
			return strings.Contains(h.ufw+"\n", rule+"\n") || strings.Contains(h.ufw, rule+" comment ")
		}))
	}
	if slices.Contains(h.firewalls, "firewalld") {
		note("firewalld is active", firewalldRules(h, openings(t, all, o), o.Pods))
	}
	return out
}

// ufwRules returns the commands in the format that `ufw show added` prints.
func ufwRules(needed []opening, pods string) (out []string) {
	for _, n := range needed {
		switch {
		case n.port == "": // ufw does not support IP-in-IP, and only its newest version supports VRRP
			out = append(out, "ufw allow from "+n.from)
		case n.from == "":
			out = append(out, "ufw allow "+n.port+"/tcp")
		default:
			out = append(out, fmt.Sprintf("ufw allow from %s to any port %s proto %s", n.from, n.port, n.protocol))
		}
	}
	for _, p := range spec.Ranges(pods) {
		out = append(out, "ufw route allow from "+p.String(), "ufw route allow to "+p.String())
	}
	return out
}

var zoneName = regexp.MustCompile(`^[\w-]+$`)

// firewalldRules returns the commands for the rules that are not in effect yet.
func firewalldRules(h Host, needed []opening, pods string) (out []string) {
	const add = "firewall-cmd --permanent "
	inEffect, zone := strings.ReplaceAll(h.firewalld, `"`, ""), ""
	if zoneName.MatchString(h.zone) { // the operator will run this, so a host must not be able to add commands
		zone = "--zone=" + h.zone + " "
	}
	for _, n := range needed {
		what := "protocol value=" + n.protocol
		if n.port != "" {
			what = "port port=" + n.port + " protocol=" + n.protocol
		}
		from := "family=ipv4 source address=" + cmp.Or(n.from, "0.0.0.0/0") + " "
		if strings.Contains(n.from, ":") {
			from = strings.Replace(from, "ipv4", "ipv6", 1)
		} else if n.from == "" && strings.Contains(pods, ":") {
			from = ""
		}
		if rule := "rule " + from + what + " accept"; !strings.Contains(inEffect, rule) {
			out = append(out, add+zone+"--add-rich-rule='"+rule+"'")
		}
	}
	for _, p := range spec.Ranges(pods) {
		if !slices.Contains(strings.Fields(inEffect), p.String()) {
			out = append(out, add+"--zone=trusted --add-source="+p.String())
		}
	}
	if len(out) == 0 {
		return nil
	}
	return append(out, "firewall-cmd --reload")
}
