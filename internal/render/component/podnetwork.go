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

// routeProtocol tags quorate's routes in the kernel, so that routes to removed nodes can be distinguished from unmanaged ones. 117 is
// unassigned in iproute2's rt_protos.
const routeProtocol = "117"

// PodNetwork renders the pod network for spec.network.cni: bridge. Every node has a bridge with its pod CIDR, and a route to the pod CIDR
// of every other node. If a router is between two nodes, the route uses a tunnel. Traffic that leaves the pod network is masqueraded.
//
// A change of peers takes only a reload, which keeps the remaining routes. Routes are applied at boot, and restored if they are deleted
// (routesWatch). Stopping the service removes nothing; see PodNetworkLeftovers.
func PodNetwork(in Inputs) (service.Service, error) {
	self, err := netip.ParsePrefix(in.Self.PodCIDR)
	if err != nil {
		return service.Service{}, fmt.Errorf("pod network of %s: %q is not a CIDR; assign the node a pod CIDR from spec.network.podCIDR first",
			in.Self.Name, in.Self.PodCIDR)
	}
	cidrs := podCIDRsOf(in.Self)
	conflist, err := bridgeConflist(cidrs)
	if err != nil {
		return service.Service{}, err
	}
	routes, err := routeBatch(in)
	if err != nil {
		return service.Service{}, err
	}
	at := in.Layout.PodNetwork
	family, far := byFamily(self.Addr(), "-4", "-6"), in.Tunnelled()
	if len(cidrs) > 1 {
		family = ""
	}
	links := append(gatewayCommands(in), tunnelCommands(in, far)...)
	s := service.Service{Name: in.Layout.Unit(model.PodNetwork), Unit: routesUnit(in, family, links), Reload: true,
		Files: []service.File{
			{File: host.File{Path: at.Conflist, Content: conflist, Mode: 0o600}},
			{File: host.File{Path: at.Masquerade, Content: []byte(masquerade(in, cidrs) + tunnelFilter(in, far))}},
			{File: host.File{Path: at.Routes, Content: []byte(routes)}},
			{File: host.File{Path: at.Watch, Content: []byte(routesWatch(in, family))}},
		}}
	if len(far) > 0 {
		s.Files = append(s.Files, service.File{File: host.File{Path: at.Tunnels, Content: tunnelEnds(far)}})
	}
	s.Verify = [][]string{s.VerifyUnit(), {"/usr/sbin/nft", "--check", "--file", "{}" + at.Masquerade}}
	return s, nil
}

// gatewayCommands returns the commands that create the bridge with its IPv6 address. If the plugin added that address, duplicate address
// detection would make it unusable for up to 2 s. The MAC address is fixed, or the bridge would change it as pods come and go.
func gatewayCommands(in Inputs) []string {
	for _, p := range podCIDRsOf(in.Self) {
		if p.Addr().Is6() {
			return []string{fmt.Sprintf("-/sbin/ip link add cni0 address %s type bridge", macOf(in.Self)),
				fmt.Sprintf("/sbin/ip address replace %s/%d dev cni0 nodad", p.Masked().Addr().Next(), p.Bits())}
		}
	}
	return nil
}

// routesUnit returns the unit that applies the routes and masquerading on every start and reload.
func routesUnit(in Inputs, family string, links []string) string {
	at := in.Layout.PodNetwork
	// With -force, one bad peer does not block the other routes. The service still fails, so the routes file is not copied. The first
	// line of that copy holds the stamp, because a oneshot service has no process to report it.
	apply := []string{"/usr/sbin/nft -f " + at.Masquerade, "/sbin/ip " + family + " -force -batch " + at.Routes, "/bin/cp " + at.Routes +
		" " + at.Applied}
	apply = slices.Insert(apply, 1, links...)
	lines := []string{
		"[Unit]",
		"Description=Routes to the pods of other hosts",
		"Documentation=https://quorate.dev",
		"X-Quorate=" + in.Cluster,
		"Wants=network-online.target " + path.Base(at.Watch),
		"After=network-online.target systemd-networkd.service nftables.service",
		"Before=" + in.Layout.Service(model.Kubelet),
		// The distribution's nftables.service flushes all tables when it starts or reloads.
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
		lines = append(lines, "ExecStart="+in.sandboxed(c))
	}
	for _, c := range apply {
		lines = append(lines, "ExecReload="+in.sandboxed(c))
	}
	watch := "start"
	if in.Spec.Network.DualStack() { // the running instance may watch only one IP family
		watch = "restart"
	}
	lines = append(lines,
		"ExecReload=+/bin/systemctl "+watch+" --no-block "+path.Base(at.Watch), // a reload does not start the units in Wants=
		"Restart=on-failure",
		"RestartSec=10",
		"",
		"[Install]",
		"WantedBy=multi-user.target",
		"",
	)
	return strings.Join(lines, "\n")
}

// routesWatch returns the unit that restores deleted routes. systemd-networkd and NetworkManager delete routes that they do not know. The
// kernel drops routes without an event when a link or its address goes away, so the return of the link's own route is the trigger in that
// case. The monitor restarts after each trigger, so that a burst of events costs one round.
func routesWatch(in Inputs, family string) string {
	routes := in.Layout.Service(model.PodNetwork)
	link := "scope link"
	if in.Spec.Network.HasIPv6() {
		link = ""
	}
	script := unitScript(routesWatchText, "@FAMILY@", family, "@ROUTES@", in.Layout.PodNetwork.Routes, "@PROTOCOL@", routeProtocol,
		"@SCOPE@", link)
	return strings.Join(slices.Concat([]string{
		"[Unit]",
		"Description=Put back routes to the pods of other hosts",
		"Documentation=https://quorate.dev",
		"X-Quorate=" + in.Cluster,
		"After=" + routes,
		"PartOf=" + routes,
		"StartLimitIntervalSec=0",
		"",
		"[Service]",
		"ExecStart=" + in.sandboxed("/bin/sh -c "+edit.Quote(script)),
		"Restart=always",
		"TimeoutStopSec=1", // with cgroup v1, systemd may miss the exit of the last process
		"CapabilityBoundingSet=CAP_NET_ADMIN",
	}, sandbox, []string{""}), "\n")
}

// PodNetworkLeftovers returns the commands that remove what PodNetwork leaves in the kernel. Each fails if there is nothing to remove.
func PodNetworkLeftovers() [][]string {
	return [][]string{
		{"/sbin/ip", "-4", "route", "flush", "proto", routeProtocol},
		{"/sbin/ip", "-6", "route", "flush", "proto", routeProtocol},
		{"/usr/sbin/nft", "delete", "table", "ip", "quorate-masq"},
		{"/usr/sbin/nft", "delete", "table", "ip6", "quorate-masq"},
		{"/usr/sbin/nft", "delete", "table", "ip", "quorate-tunnel"},
		{"/usr/sbin/nft", "delete", "table", "ip6", "quorate-tunnel"},
		{"/sbin/ip", "link", "delete", "cni0"},
		{"/sbin/ip", "link", "delete", TunnelLink},
	}
}

// routeBatch returns an ip -batch script that flushes quorate's routes and adds the desired ones. One process does both, within a
// fraction of a millisecond.
func routeBatch(in Inputs) (string, error) {
	out := []string{"# @QUORATE_CONFIG@", "route flush proto " + routeProtocol}
	if in.Spec.Network.DualStack() { // makes ip flush both IP families
		out[1] += " table all"
	}
	peers := slices.SortedFunc(slices.Values(slices.Concat(in.Nodes, in.Leaving)),
		func(a, b topology.Node) int { return strings.Compare(a.Name, b.Name) })
	for _, n := range peers {
		if n.Name == in.Self.Name || n.PodCIDR == "" {
			continue // a node without a pod CIDR has no pods yet
		}
		if _, err := netip.ParsePrefix(n.PodCIDR); err != nil {
			return "", fmt.Errorf("route from %s to %s: pod network %q: %w", in.Self.Name, n.Name, n.PodCIDR, err)
		}
		if in.far(n) {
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

// masquerade returns the nftables rules that masquerade outbound pod traffic. Traffic within the pod network keeps its source address.
// Declaring and deleting each table first makes the file idempotent.
func masquerade(in Inputs, cidrs []netip.Prefix) string {
	text, all := "# Written by quorate; changes are overwritten.\n", strings.Split(in.Spec.Network.PodCIDR, ",")
	for i, self := range cidrs {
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

// bridgeConflist returns the CNI configuration, which uses the plugins bridge, host-local and portmap (cni.dev/plugins/current).
func bridgeConflist(cidrs []netip.Prefix) ([]byte, error) {
	type m = map[string]any
	var ranges [][]m
	var routes []m
	for _, p := range cidrs {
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

func podCIDRsOf(n topology.Node) []netip.Prefix {
	return spec.Ranges(n.PodCIDR + "," + n.SecondPodCIDR)
}

func byFamily(a netip.Addr, four, six string) string {
	if a.Is6() {
		return six
	}
	return four
}
