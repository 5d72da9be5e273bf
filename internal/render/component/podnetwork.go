package component

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
)

// routeProtocol marks our routes in the kernel's table, so that those of
// departed nodes are told from anyone else's (iproute2 rt_protos: 117 is free).
const routeProtocol = "117"

// PodNetwork is the network of pods for spec.network.cni bridge: on every host
// a bridge with addresses of the host's own pod network, and a route to each
// other host's. Where a router lies between two, that leads into a tunnel. Traffic that
// leaves the pod network for the outside takes the host's address.
//
// A change of peers is a reload, which takes no route away that stays. Routes
// are applied at boot, and put back when somebody removes them (routesWatch). A stop
// leaves everything as it is; see PodNetworkLeftovers.
func PodNetwork(sc Inputs) (service.Service, error) {
	self, err := netip.ParsePrefix(sc.Self.PodCIDR)
	if err != nil {
		return service.Service{}, fmt.Errorf("pod network of %s: %q is not a CIDR; assign the node a pod CIDR from spec.network.podCIDR first",
			sc.Self.Name, sc.Self.PodCIDR)
	}
	shares := sharesOf(sc.Self)
	conflist, err := bridgeConflist(shares)
	if err != nil {
		return service.Service{}, err
	}
	routes, err := routeBatch(sc)
	if err != nil {
		return service.Service{}, err
	}
	at := sc.Layout.PodNetwork
	family, far := byFamily(self.Addr(), "-4", "-6"), sc.Tunnelled()
	if len(shares) > 1 {
		family = ""
	}
	links := append(gatewayCommands(sc), tunnelCommands(sc, far)...)
	s := service.Service{Name: sc.Layout.Unit(model.PodNetwork), Unit: routesUnit(sc, family, links), Reload: true,
		Files: []service.File{
			{File: host.File{Path: at.Conflist, Content: conflist, Mode: 0o600}},
			{File: host.File{Path: at.Masquerade, Content: []byte(masquerade(sc, shares) + tunnelFilter(sc, far))}},
			{File: host.File{Path: at.Routes, Content: []byte(routes)}},
			{File: host.File{Path: at.Watch, Content: []byte(routesWatch(sc, family))}},
		}}
	if len(far) > 0 {
		s.Files = append(s.Files, service.File{File: host.File{Path: at.Tunnels, Content: tunnelEnds(far)}})
	}
	s.Verify = [][]string{s.VerifyUnit(), {"/usr/sbin/nft", "--check", "--file", "{}" + at.Masquerade}}
	return s, nil
}

// gatewayCommands make the bridge with its IPv6 address. Left to the plugin, that address would not answer for up to 2 s,
// while the kernel looks for a duplicate. The MAC is fixed, or the bridge would change it as pods come and go.
func gatewayCommands(sc Inputs) []string {
	for _, p := range sharesOf(sc.Self) {
		if p.Addr().Is6() {
			return []string{fmt.Sprintf("-/sbin/ip link add cni0 address %s type bridge", macOf(sc.Self)),
				fmt.Sprintf("/sbin/ip address replace %s/%d dev cni0 nodad", p.Masked().Addr().Next(), p.Bits())}
		}
	}
	return nil
}

// routesUnit applies routes and masquerading, at its start and at each reload.
func routesUnit(sc Inputs, family string, links []string) string {
	at := sc.Layout.PodNetwork
	// One bad peer keeps neither the others nor the outside away (-force), but
	// the service fails, and the copy of the routes stays behind: its first line
	// tells the stamp, as a oneshot service has no process that could.
	apply := []string{"/usr/sbin/nft -f " + at.Masquerade, "/sbin/ip " + family + " -force -batch " + at.Routes, "/bin/cp " + at.Routes +
		" " + at.Applied}
	apply = slices.Insert(apply, 1, links...)
	lines := []string{
		"[Unit]",
		"Description=Routes to the pods of other hosts",
		"Documentation=https://quorate.dev",
		"X-Quorate=" + sc.Cluster,
		"Wants=network-online.target " + path.Base(at.Watch),
		"After=network-online.target systemd-networkd.service nftables.service",
		"Before=" + sc.Layout.Service(model.Kubelet),
		// The distribution's nftables takes all tables away when it starts or reloads.
		"PartOf=nftables.service",
		"ReloadPropagatedFrom=nftables.service",
		"StartLimitIntervalSec=0",
		"",
		"[Service]",
		"Type=oneshot",
		"RemainAfterExit=yes",
		service.RuntimeDirectory(at.Run),
		"RuntimeDirectoryPreserve=yes",
		"CapabilityBoundingSet=CAP_NET_ADMIN",
	}
	lines = append(lines, sandbox...)
	for _, c := range apply {
		lines = append(lines, "ExecStart="+sc.sandboxed(c))
	}
	for _, c := range apply {
		lines = append(lines, "ExecReload="+sc.sandboxed(c))
	}
	watch := "start"
	if sc.Spec.Network.DualStack() { // the one that runs may know one family only
		watch = "restart"
	}
	lines = append(lines,
		"ExecReload=+/bin/systemctl "+watch+" --no-block "+path.Base(at.Watch), // a reload starts nothing that is wanted
		"Restart=on-failure",
		"RestartSec=10",
		"",
		"[Install]",
		"WantedBy=multi-user.target",
		"",
	)
	return strings.Join(lines, "\n")
}

// routesWatch is the unit that puts routes back. systemd-networkd and NetworkManager
// delete those that they do not know, and the kernel drops them without a word when a
// link or its address goes: then the link's own route coming back is the sign. At
// either the monitor is started anew, so that a thousand events cost one round.
func routesWatch(sc Inputs, family string) string {
	routes := sc.Layout.Service(model.PodNetwork)
	link := "scope link"
	if sc.Spec.Network.HasIPv6() {
		link = ""
	}
	// The pause lets the monitor listen first.
	script := fmt.Sprintf("while :; do sh -c 'echo $$; exec ip %[1]s monitor route' | { read monitor; sleep 0.2; "+
		"grep '^route replace' %[2]s | ip %[1]s -force -batch -; grep -E -m 1 '^Deleted .* proto %[3]s|proto kernel %[4]s'; "+
		"kill $monitor; }; done", family, sc.Layout.PodNetwork.Routes, routeProtocol, link)
	return strings.Join(slices.Concat([]string{
		"[Unit]",
		"Description=Put back routes to the pods of other hosts",
		"Documentation=https://quorate.dev",
		"X-Quorate=" + sc.Cluster,
		"After=" + routes,
		"PartOf=" + routes,
		"StartLimitIntervalSec=0",
		"",
		"[Service]",
		"ExecStart=" + sc.sandboxed("/bin/sh -c "+edit.Quote(script)),
		"Restart=always",
		"TimeoutStopSec=1", // with cgroup v1 systemd may miss that the last process has ended
		"CapabilityBoundingSet=CAP_NET_ADMIN",
	}, sandbox, []string{""}), "\n")
}

// PodNetworkLeftovers are the commands that take away what PodNetwork leaves in
// the kernel. Each fails if there is nothing to take.
func PodNetworkLeftovers() [][]string {
	return [][]string{
		{"/sbin/ip", "-4", "route", "flush", "proto", routeProtocol},
		{"/sbin/ip", "-6", "route", "flush", "proto", routeProtocol},
		{"/usr/sbin/nft", "delete", "table", "ip", "quorate-masq"},
		{"/usr/sbin/nft", "delete", "table", "ip6", "quorate-masq"},
		{"/usr/sbin/nft", "delete", "table", "ip", "quorate-tunnel"},
		{"/usr/sbin/nft", "delete", "table", "ip6", "quorate-tunnel"},
		{"/sbin/ip", "link", "delete", "cni0"},
		{"/sbin/ip", "link", "delete", tunnelLink},
	}
}

// routeBatch is a script of ip -batch: drop what is ours, add what shall be.
// One process does both, within a fraction of a millisecond.
func routeBatch(sc Inputs) (string, error) {
	out := []string{"# @QUORATE_CONFIG@", "route flush proto " + routeProtocol}
	if sc.Spec.Network.DualStack() { // so ip looks at both families
		out[1] += " table all"
	}
	peers := slices.SortedFunc(slices.Values(slices.Concat(sc.Nodes, sc.Leaving)),
		func(a, b topology.Node) int { return strings.Compare(a.Name, b.Name) })
	for _, n := range peers {
		if n.Name == sc.Self.Name || n.PodCIDR == "" {
			continue // a node without its share has no pods yet
		}
		if _, err := netip.ParsePrefix(n.PodCIDR); err != nil {
			return "", fmt.Errorf("route from %s to %s: pod network %q: %w", sc.Self.Name, n.Name, n.PodCIDR, err)
		}
		if sc.far(n) {
			out = append(out, tunnelRoutes(n)...)
			continue
		}
		out = append(out, fmt.Sprintf("route replace %s via %s proto %s", n.PodCIDR, n.Address, routeProtocol))
		if n.SecondPodCIDR != "" {
			out = append(out, fmt.Sprintf("route replace %s via %s proto %s", n.SecondPodCIDR, n.SecondAddress, routeProtocol))
		}
	}
	return strings.Join(out, "\n") + "\n", nil
}

// masquerade gives pods the host's address on their way out of the cluster.
// Pods are known by their own address on every node, so nothing inside the pod
// network is touched; the first two lines make the file repeatable.
func masquerade(sc Inputs, shares []netip.Prefix) string {
	text, all := "# Written by quorate; changes are overwritten.\n", strings.Split(sc.Spec.Network.PodCIDR, ",")
	for i, self := range shares {
		text += fmt.Sprintf(`table %[1]s quorate-masq
delete table %[1]s quorate-masq
table %[1]s quorate-masq {
  chain postrouting {
    type nat hook postrouting priority srcnat; policy accept;
    %[1]s saddr %[2]s %[1]s daddr != %[3]s oifname != "cni0" masquerade
  }
}
`, byFamily(self.Addr(), "ip", "ip6"), self.Masked(), all[i])
	}
	return text
}

// bridgeConflist is the CNI configuration: the plugins bridge, host-local and
// portmap (cni.dev/plugins/current).
func bridgeConflist(shares []netip.Prefix) ([]byte, error) {
	type m = map[string]any
	var ranges [][]m
	var routes []m
	for _, p := range shares {
		ranges, routes = append(ranges, []m{{"subnet": p.Masked().String()}}), append(routes, m{"dst": byFamily(p.Addr(), "0.0.0.0/0", "::/0")})
	}
	return json.MarshalIndent(m{
		"cniVersion": "1.0.0",
		"name":       "quorate",
		"plugins": []m{
			{
				"type": "bridge", "bridge": "cni0", "isGateway": true, "hairpinMode": true, "ipMasq": false,
				"ipam": m{"type": "host-local", "ranges": ranges, "routes": routes},
			},
			{"type": "portmap", "capabilities": m{"portMappings": true}},
		},
	}, "", "  ")
}

func sharesOf(n topology.Node) []netip.Prefix { return spec.Ranges(n.PodCIDR + "," + n.SecondPodCIDR) }

func byFamily(a netip.Addr, four, six string) string {
	if a.Is6() {
		return six
	}
	return four
}
