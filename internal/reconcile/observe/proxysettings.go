package observe

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/util/lists"
)

// ProxyView compares an adopted kube-proxy with the cluster file.
type ProxyView struct {
	addon.ProxyEdit
	Pending []string // the nodes that an unfinished rollout has yet to update
	// Versions has the version of each node's pod. It is queried only if there is something to roll out.
	Versions map[model.HostID]string
}

// proxySettings marks the nodes whose kube-proxy has to restart. A node that has yet to join may start with the previous settings.
func (o *Observation) proxySettings(g *goal.Goal, c *model.Cluster) {
	p := o.API.Proxy
	if len(p.Versions) == 0 {
		return
	}
	is := model.ProxySettings{Outdated: "an earlier change is not rolled out yet"}
	if len(p.Changed) > 0 {
		is = model.ProxySettings{Outdated: "changed: " + strings.Join(p.Changed, ", "), Refusal: o.API.noNFTables()}
	}
	is.Switches = p.AsksForNFTables
	for _, id := range c.IDs() {
		_, runs := p.Versions[id]
		_, joined := o.API.Nodes[id]
		if g.Want.Hosts[id].Roles.Node() && (runs || !joined) && (len(p.Changed) > 0 || slices.Contains(p.Pending, string(id))) {
			c.Edit(id, func(h *model.Host) { h.ProxySettings = is })
		}
	}
}

// noNFTables returns why a switch to nftables cannot work. Nodes outside the file count, because they share the ConfigMap.
func (v APIView) noNFTables() model.Problem {
	p := v.Proxy
	if p.To != "nftables" || p.From == p.To {
		return model.Problem{}
	}
	keep := "set spec.network.proxyMode back to " + p.From + " until"
	var old []model.HostID
	for _, id := range slices.Sorted(maps.Keys(p.Versions)) {
		if !release.NFTablesMode.In(p.Versions[id]) {
			return model.Problemf("nftables mode needs kube-proxy %s, but %s runs %s", release.NFTablesMode, id, p.Versions[id]).
				WithFix("%s the cluster is upgraded", keep)
		}
		var major, minor int
		if _, err := fmt.Sscanf(v.Nodes[id].Kernel, "%d.%d", &major, &minor); err == nil &&
			slices.Compare([]int{major, minor}, release.NFTablesKernel) < 0 {
			old = append(old, id)
		}
	}
	if len(old) == 0 {
		return model.Problem{}
	}
	return model.Problemf("nftables mode needs Linux 5.13").WithFix("%s the kernel is upgraded on %s", keep, model.Join(old, ", "))
}

// proxyNotes names the settings that have no effect, and what a change leaves to the operator.
func (o *Observation) proxyNotes() (out []string) {
	p := o.API.Proxy
	if o.API.Err != nil || p.To == "" {
		return nil
	}
	switch n := o.Goal.File.Spec.Network; {
	case p.To == n.ProxyMode, n.KeepsProxyMode, p.To == "userspace":
	case n.ProxyMode == "nftables":
		out = append(out, fmt.Sprintf("kube-proxy stays in %[1]s mode, because spec.network.proxyMode was already nftables in the last applied "+
			"file; to switch, apply the file with proxyMode: %[1]s, and then with nftables", p.To))
	default:
		out = append(out, fmt.Sprintf("kube-proxy stays in %s mode although spec.network.proxyMode is %s: quorate only switches an adopted "+
			"cluster to nftables, and undoes its own switch", p.To, n.ProxyMode))
	}
	if len(p.Changed) == 0 || len(p.Versions) == 0 {
		return out
	}
	if others := lists.Without(slices.Sorted(maps.Keys(p.Versions)), o.Goal.IDs()); len(others) > 0 {
		out = append(out, "on nodes that are not in the file, kube-proxy gets the new settings when it next restarts: "+model.Join(others, ", "))
	}
	if p.From == p.To {
		return out
	}
	out = append(out, "while a node switches to "+p.To+" mode, it has no rules for Services until kube-proxy has written the new ones")
	if p.To == "nftables" {
		out = append(out, o.nftablesNotes()...)
	}
	return out
}

func (o *Observation) nftablesNotes() []string {
	out := []string{"in nftables mode, NodePorts respond only on a node's primary address unless nodePortAddresses is set in " +
		"spec.kubeProxyConfiguration, and not on localhost; a host firewall must allow them itself",
		"in nftables mode, kube-proxy deletes all IPVS virtual servers on its node whenever it starts, including those of other programs"}
	if o.API.Proxy.From == "ipvs" {
		out = append(out, "open connections to Services break when a node leaves IPVS mode, and ipvs.scheduler no longer applies",
			"if the cluster runs NodeLocal DNSCache, keep the kubelets' clusterDNS: as set up for IPVS, it listens only on its own address")
	}
	if o.CNI().Plugin() == release.Calico {
		out = append(out, "quorate does not change Calico: for nftables mode, use "+release.CalicoForNFTables+" or newer with its nftables "+
			"data plane, and restart calico-node after the switch")
	}
	if fixed := release.NFTCrashFixedIn(o.Goal.Artifacts.Versions.Kubernetes); fixed != "" {
		out = append(out, "the upstream kube-proxy image before "+fixed+" may fail in nftables mode on hosts with nft 1.1.3 or newer")
	}
	return out
}
