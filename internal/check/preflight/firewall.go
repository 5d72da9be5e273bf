package preflight

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/finding"
)

// opening is something that a host's firewall must let in.
type opening struct {
	from string // an address or a network; "": anybody
	port string // "": VRRP instead
}

func (o opening) protocol() string {
	if o.port == component.TunnelPort {
		return "udp"
	}
	return "tcp"
}

// openings are those of a host among all, by what it does.
func openings(t Target, all []Target, o Options) (out []opening) {
	at := o.Layout
	add := func(needed bool, from, port string) {
		if one := (opening{from, port}); needed && !slices.Contains(out, one) {
			out = append(out, one)
		}
	}
	add(t.Roles.Has(model.ControlPlane), "", at.APIServer.Port)
	add(t.EndpointPort != "", "", t.EndpointPort)
	for _, pods := range spec.Ranges(o.Pods) {
		add(t.Roles.Node(), pods.String(), at.Kubelet.Port)
	}
	if t.Tunnelled != nil {
		for _, n := range t.Tunnelled() {
			add(true, n.Address, component.TunnelPort)
		}
	}
	for _, p := range all {
		if p.ID == t.ID {
			continue
		}
		control, member := p.Roles.Has(model.ControlPlane), p.Roles.Has(model.EtcdHost)
		add(t.Roles.Has(model.EtcdHost) && (control || member), p.Address, at.Etcd.ClientPort)
		add(t.Roles.Has(model.EtcdHost) && member, p.Address, at.Etcd.PeerPort)
		// A pod that asks kubelets, as metrics-server does, comes with its node's address.
		add(t.Roles.Node() && (control || o.Metrics && p.Roles.Node()), p.Address, at.Kubelet.Port)
		add(t.PeerPort != "" && p.PeerPort != "", p.Address, t.PeerPort)
		add(t.VRRP && p.VRRP, p.Address, "")
	}
	return out
}

// firewalls gives the commands by which a host's firewall lets the cluster through. They
// are a person's to run: quorate changes no firewall.
func firewalls(t Target, h Host, all []Target, o Options) (out finding.List) {
	note := func(seen string, commands []string) {
		if len(commands) > 0 {
			out.Addf(finding.Warning, "firewall",
				"unless other rules already allow this traffic, run on the host as root: "+strings.Join(commands, "; "), "%s", seen)
		}
	}
	if !t.Roles.Node() {
		o.Pods = ""
	}
	if slices.Contains(h.firewalls, "ufw") {
		note("ufw is active", slices.DeleteFunc(ufwRules(openings(t, all, o), o.Pods), func(rule string) bool {
			return strings.Contains(h.ufw+"\n", rule+"\n") || strings.Contains(h.ufw, rule+" comment ")
		}))
	}
	if slices.Contains(h.firewalls, "firewalld") {
		note("firewalld is active", firewalldRules(openings(t, all, o), o.Pods))
	}
	return out
}

// ufwRules are written as `ufw show added` writes them.
func ufwRules(needed []opening, pods string) (out []string) {
	for _, n := range needed {
		switch {
		case n.port == "": // only the newest ufw knows the protocol
			out = append(out, "ufw allow from "+n.from)
		case n.from == "":
			out = append(out, "ufw allow "+n.port+"/tcp")
		default:
			out = append(out, fmt.Sprintf("ufw allow from %s to any port %s proto %s", n.from, n.port, n.protocol()))
		}
	}
	for _, p := range spec.Ranges(pods) {
		out = append(out, "ufw route allow from "+p.String(), "ufw route allow to "+p.String())
	}
	return out
}

func firewalldRules(needed []opening, pods string) (out []string) {
	const add = "firewall-cmd --permanent "
	for _, n := range needed {
		what := "protocol value=vrrp"
		if n.port != "" {
			what = "port port=" + n.port + " protocol=" + n.protocol()
		}
		from := "family=ipv4 source address=" + cmp.Or(n.from, "0.0.0.0/0") + " "
		if strings.Contains(n.from, ":") {
			from = strings.Replace(from, "ipv4", "ipv6", 1)
		} else if n.from == "" && strings.Contains(pods, ":") {
			from = ""
		}
		out = append(out, fmt.Sprintf("%s--add-rich-rule='rule %s%s accept'", add, from, what))
	}
	for _, p := range spec.Ranges(pods) {
		out = append(out, add+"--zone=trusted --add-source="+p.String())
	}
	if len(out) == 0 {
		return nil
	}
	return append(out, "firewall-cmd --reload")
}
