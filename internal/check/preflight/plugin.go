package preflight

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/finding"
)

// Plugin describes the cluster's pod network.
type Plugin struct {
	CNI, ProxyMode string             // as in the cluster file
	Daemons        []appsv1.DaemonSet // the DaemonSets in the manifest that quorate applies
	running        string             // the plugin that the nodes are configured for, if it is a known one
	otherRange     bool               // its pods have addresses outside the cluster file's pod CIDR
	observed       []opening          // the traffic that it needs, judging by the nodes
}

// name returns the plugin's name if quorate installs or recognizes it, or "".
func (p Plugin) name() string {
	name, _ := release.Plugin(p.CNI)
	return cmp.Or(name, p.running)
}

// external reports whether pods get their network from a plugin.
func (p Plugin) external() bool { return p.CNI != "" && p.CNI != spec.CNIBridge }

// pluginTraffic is what nodes send to each other with each plugin's published manifest.
var pluginTraffic = map[string][]opening{
	release.Flannel: {{port: "8472", protocol: "udp"}},
	release.Calico:  {{port: "179", protocol: "tcp"}, {protocol: "4"}}, // BGP and IP-in-IP
}

// tunnelTraffic is what the plugins' tunnel interfaces receive, with the default ports.
var tunnelTraffic = []struct {
	interfaces []string
	opening
}{
	{[]string{"tunl0", "flannel.ipip"}, opening{protocol: "4"}},
	{[]string{"vxlan.calico", "vxlan-v6.calico"}, opening{port: "4789", protocol: "udp"}},
	{[]string{"flannel.1", "flannel-v6.1"}, opening{port: "8472", protocol: "udp"}},
	{[]string{"wireguard.cali", "flannel-wg"}, opening{port: "51820", protocol: "udp"}},
	{[]string{"wg-v6.cali", "flannel-wg-v6"}, opening{port: "51821", protocol: "udp"}},
}

// calicoPorts are the TCP ports of BGP and Typha.
var calicoPorts = []string{"179", "5473"}

// asObserved adds what the nodes show of the plugin, whoever installed it: its tunnels that have an address, and its listening ports.
func (p Plugin) asObserved(ob *observe.Observation) Plugin {
	if p.running = ob.CNI().Plugin(); p.running == "" {
		return p
	}
	interfaces, ports := map[string]bool{}, map[string]bool{}
	for _, f := range ob.Facts {
		if !f.Up(model.Kubelet) {
			continue
		}
		for _, name := range f.Interfaces {
			interfaces[name] = true
		}
		for _, l := range f.Listeners {
			ports[l.Port] = true
		}
	}
	for _, port := range calicoPorts {
		if p.running == release.Calico && ports[port] {
			p.observed = append(p.observed, opening{port: port, protocol: "tcp"})
		}
	}
	for _, t := range tunnelTraffic {
		if slices.ContainsFunc(t.interfaces, func(name string) bool { return interfaces[name] }) {
			p.observed = append(p.observed, t.opening)
		}
	}
	return p
}

// podInterfaces get their addresses from the range that a plugin gives to pods.
var podInterfaces = []string{"cilium_host", "tunl0", "vxlan.calico", "cni0", "flannel.1"}

// usesOtherRange reports whether the nodes show that their plugin ignores the cluster's pod CIDR, as Cilium does by default.
func usesOtherRange(ob *observe.Observation, podCIDR string) (other bool) {
	for _, f := range ob.Facts {
		for text, name := range f.Interfaces {
			address, err := netip.ParseAddr(text)
			if err != nil || address.IsLinkLocalUnicast() || !slices.Contains(podInterfaces, name) || !f.Up(model.Kubelet) {
				continue
			}
			if slices.ContainsFunc(spec.Ranges(podCIDR), func(p netip.Prefix) bool { return p.Contains(address) }) {
				return false
			}
			other = true
		}
	}
	return other
}

// traffic returns what the nodes send to each other for the plugin, as far as that is known.
func (p Plugin) traffic() []opening {
	installed, _ := release.Plugin(p.CNI)
	return slices.Concat(pluginTraffic[installed], p.observed)
}

// plugin reports what keeps a network plugin from working on a node.
func plugin(t Target, h Host, p Plugin, newCluster bool) (out finding.List) {
	if !t.Roles.Node() || !p.external() {
		return nil
	}
	if problem, instead := release.ProxyModeConflict(p.CNI, p.ProxyMode); problem != "" {
		level := finding.Warning // a running cluster must remain able to replace a node
		if newCluster {
			level = finding.Error
		}
		out.Addf(level, "cni", "use "+instead, "%s", problem)
	}
	for _, d := range p.Daemons {
		for _, port := range hostPorts(d.Spec.Template.Spec) {
			if slices.Contains(t.Ports, port) {
				out.Addf(finding.Error, "cni", "change the port in "+p.CNI,
					"the DaemonSet %s uses port %s of the host, which a component of the cluster needs", d.Name, port)
			}
		}
	}
	if t.New && len(h.pods.bridge)+len(h.pods.state) > 0 {
		var remains, commands []string
		if len(h.pods.bridge) > 0 {
			remains, commands = append(remains, "cni0 with "+strings.Join(h.pods.bridge, ", ")), append(commands, "ip link delete cni0")
		}
		if len(h.pods.state) > 0 {
			remains, commands = append(remains, h.pods.state), append(commands, "rm "+h.pods.state)
		}
		out.Addf(finding.Warning, "cni", "unless something else uses it, run on the host as root: "+strings.Join(commands, "; "),
			"an earlier pod network has left %s, so pods may get addresses outside the node's pod CIDR", strings.Join(remains, " and "))
	}
	if p.name() == release.Calico {
		out = append(out, besideCalico(h)...)
	}
	return out
}

// besideCalico reports the services that Calico's system requirements rule out.
func besideCalico(h Host) (out finding.List) {
	if slices.Contains(h.firewalls, "firewalld") {
		out.Addf(finding.Warning, "firewall", "use Calico's host endpoint policies instead, and run: systemctl disable --now firewalld",
			"Calico does not support firewalld, which may interfere with its rules")
	}
	if h.pods.networkManager != "" && !strings.Contains(h.pods.networkManager, "cali") {
		out.Addf(finding.Warning, "cni", `run on the host as root: printf '[keyfile]\nunmanaged-devices+=interface-name:cali*;`+
			`interface-name:tunl*;interface-name:vxlan*.calico\n' >/etc/NetworkManager/conf.d/calico.conf; systemctl reload NetworkManager`,
			"NetworkManager is active and may change the routes of Calico's interfaces")
	}
	return out
}

// hostPorts returns the TCP ports that a pod declares on its host.
func hostPorts(pod corev1.PodSpec) (out []string) {
	for _, c := range pod.Containers {
		for _, p := range c.Ports {
			if pod.HostNetwork {
				p.HostPort = p.ContainerPort
			}
			if p.HostPort != 0 && (p.Protocol == "" || p.Protocol == corev1.ProtocolTCP) {
				out = append(out, fmt.Sprint(p.HostPort))
			}
		}
	}
	return out
}
