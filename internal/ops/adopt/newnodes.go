package adopt

import (
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/util/lists"
)

// checkRegistries reports the settings for image pulls that a node has and a new one would lack. The report merges equal findings.
func (m *maker) checkRegistries(x Machine) {
	lacks := func(name string) bool {
		return slices.ContainsFunc(m.controlPlanes(), func(plane Machine) bool { return !slices.Contains(plane.Seen.Registries, name) })
	}
	if names := lists.Where(x.Seen.Registries, lacks); len(names) > 0 {
		m.warn(x.Name, "new nodes get the settings of a control plane node, and not all of those have these, so image pulls can fail",
			"before you add a host, put these settings in "+layout.Kubeadm().Containerd.Registries+" on it",
			"containerd has registry settings for %s", strings.Join(names, ", "))
	}
	registry, _, _ := strings.Cut(m.cc.ImageRepository, "/")
	if name := (&url.URL{Host: registry}).Hostname(); name != "localhost" && x.Seen.mapped(name) != "" {
		m.warn(x.Name, "quorate does not copy that line to new nodes, so image pulls can fail there",
			"before you add a host, add the line to its /etc/hosts", "/etc/hosts has a line for %s, the registry in kubeadm's imageRepository", name)
	}
}

// checkKubeletAccess reports a kubelet whose unit admits control plane nodes only one by one. A new node is likely to be in the same
// subnet as the others, so an allowed range that includes them is enough.
func (m *maker) checkKubeletAccess(x Machine) {
	denied := func(plane Machine) bool {
		address, _ := netip.ParseAddr(plane.Internal) // no range contains an invalid address
		return slices.ContainsFunc(x.Seen.KubeletDeny, func(p netip.Prefix) bool { return p.Contains(address) }) &&
			!slices.ContainsFunc(x.Seen.KubeletAllow, func(p netip.Prefix) bool { return p.Contains(address) && !p.IsSingleIP() })
	}
	if slices.ContainsFunc(m.controlPlanes(), denied) {
		m.warn(x.Name, "the API server of a new control plane node cannot reach this kubelet unless its address is allowed, so kubectl logs "+
			"and exec fail through it", "before you add a control plane node, add its address or subnet to IPAddressAllow in a drop-in for the "+
			"kubelet's unit, run systemctl daemon-reload, and restart the kubelet",
			"the kubelet's unit restricts the addresses that can connect to it (IPAddressDeny)")
	}
}
