package preflight

import (
	_ "embed"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/finding"
)

//go:embed pods.sh
var podsText string

func podsScript(at layout.Layout) string { return "CNI='" + at.CNI.Conf + "'\n" + at.Script(podsText) }

// Pods describes what quorate sets up for a host's pods.
type Pods struct {
	Network, Share string // the cluster's and the host's pod CIDRs; "" unless quorate runs the pod network
	DNS            bool   // CoreDNS may run on the host
}

// forPods holds the facts about a host that affect its pods.
type forPods struct {
	configs, bridge []string          // the sorted CNI configuration files; the addresses of cni0
	filters         map[string]string // the FORWARD policy and the ACCEPT rules, by iptables command
	state           string            // the file from which flannel takes the node's pod CIDR, if it exists
	networkManager  string            // empty unless it is active; its settings for unmanaged devices
	resolvRead      bool
	nameservers     []string
}

var filterCommands = []string{"iptables", "iptables-legacy", "iptables-nft"}

func readPods(a host.Reply) forPods {
	servers, read := strings.CutSuffix(a.Text("nameservers"), "end")
	p := forPods{configs: strings.FieldsFunc(a.Text("cni"), func(r rune) bool { return r == '\n' }), bridge: strings.Fields(a.Text("cni0")),
		filters: map[string]string{}, resolvRead: read, nameservers: strings.Fields(servers),
		state: a.Text("plugin-state"), networkManager: a.Text("networkmanager")}
	for _, c := range filterCommands {
		p.filters[c] = a.Text(c)
	}
	return p
}

// affectsPods reports whether a finding can explain unready pods on a ready node.
func affectsPods(f finding.Finding) bool {
	return slices.Contains([]string{"cni", "forward", "resolv", "route", "firewall", "br_netfilter", "mtu"}, f.Check)
}

// pods reports existing settings and leftovers on a host that would break its pods.
func pods(t Target, seen forPods, at layout.Layout) (out finding.List) {
	if t.Pods.DNS && seen.resolvRead {
		const fix = "put one IP address on each \"nameserver\" line: CoreDNS forwards queries to them"
		if len(seen.nameservers) == 0 {
			out.Addf(finding.Warning, "resolv", fix, "resolv.conf lists no name server")
		}
		for _, s := range seen.nameservers {
			if _, err := netip.ParseAddr(s); err != nil {
				out.Addf(finding.Warning, "resolv", fix, "resolv.conf lists the name server %q, which is not an IP address", s)
			}
		}
	}
	share, err := netip.ParsePrefix(t.Pods.Share)
	if err != nil {
		return out
	}
	if before := slices.DeleteFunc(slices.Clone(seen.configs), func(f string) bool { return f >= at.PodNetwork.Conflist }); len(before) > 0 {
		out.Addf(finding.Warning, "cni", "move the files left by an earlier network plugin out of "+at.CNI.Conf,
			"%s sorts before quorate's CNI configuration, and the container runtime uses the first file", strings.Join(before, ", "))
	}
	gateway := netip.PrefixFrom(share.Masked().Addr().Next(), share.Bits()).String()
	if len(seen.bridge) > 0 && !slices.Contains(seen.bridge, gateway) {
		out.Addf(finding.Warning, "cni", "delete the bridge, which will be recreated: ip link delete cni0",
			"cni0 has the address %s, but pods can start only if it has %s",
			strings.Join(seen.bridge, ", "), gateway)
	}
	if i := slices.IndexFunc(filterCommands, func(c string) bool { return drops(seen.filters[c], t.Pods.Network) }); i >= 0 {
		out.Addf(finding.Warning, "forward",
			fmt.Sprintf("allow pod traffic, and make the rules persistent: %[1]s -A FORWARD -s %[2]s -j ACCEPT; %[1]s -A FORWARD -d %[2]s -j ACCEPT",
				filterCommands[i], t.Pods.Network), "the FORWARD policy of %s is DROP, as Docker sets it, and no rule allows pod traffic",
			filterCommands[i])
	}
	return out
}

// drops reports whether a filter's FORWARD policy is DROP, and no rule appears to accept all pod traffic.
func drops(filter, network string) bool {
	for rule := range strings.Lines(filter) {
		rule = strings.TrimSpace(rule)
		if strings.HasPrefix(rule, "-A INPUT ") || strings.HasPrefix(rule, "-A OUTPUT ") || strings.HasPrefix(rule, "-A KUBE-") {
			continue
		}
		if strings.Contains(rule, " cni0 ") || strings.Contains(rule, " "+network+" ") || rule == "-A FORWARD -j ACCEPT" ||
			rule == "-A DOCKER-USER -j ACCEPT" || strings.HasPrefix(rule, "-A ufw-") { // ufw has its own finding
			return false
		}
	}
	return strings.HasPrefix(filter, ":FORWARD DROP")
}
