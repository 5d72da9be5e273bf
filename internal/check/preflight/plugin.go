package preflight

import (
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/finding"
)

// Plugin describes the cluster's pod network.
type Plugin struct {
	CNI, ProxyMode string             // as in the cluster file
	Daemons        []appsv1.DaemonSet // the DaemonSets in the manifest that quorate applies
}

// name returns the plugin's name if quorate installs it, or "".
func (p Plugin) name() string {
	name, _ := release.Plugin(p.CNI)
	return name
}

// external reports whether pods get their network from a plugin.
func (p Plugin) external() bool { return p.CNI != "" && p.CNI != spec.CNIBridge }

// pluginTraffic is what nodes send to each other with each plugin's published manifest.
var pluginTraffic = map[string][]opening{
	release.Flannel: {{port: "8472", protocol: "udp"}},
	release.Calico:  {{port: "179", protocol: "tcp"}, {protocol: "4"}}, // BGP and IP-in-IP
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
