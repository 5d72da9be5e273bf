package observe

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/lists"
)

// EndpointAddresses returns the endpoint's addresses, as resolved on the hosts.
func (o *Observation) EndpointAddresses(file *spec.Cluster) (out []string) {
	name := file.EndpointHost()
	if net.ParseIP(name) != nil {
		return []string{name}
	}
	for _, f := range o.Facts {
		out = append(out, f.EndpointAt...)
		if strings.HasPrefix(f.Server, "https://"+name+":") {
			out = append(out, f.Resolved...)
		}
	}
	return lists.Set(out)
}

// kubeVIP records the kube-vip static pods that announce an external endpoint or, if the nodes connect through loopback, an address for
// other clients. Only a control plane node can be the source of their manifest, because its copies run with the administrator's kubeconfig.
func (o *Observation) kubeVIP(g *goal.Goal, c *model.Cluster) {
	// On another port, a proxy serves the address, and new nodes do not get that proxy.
	announced := g.File.Spec.LoadBalancer.Kind == spec.ExternalBalancer && strings.HasSuffix(g.Base.Endpoint(), ":"+g.Layout.APIServer.Port)
	if !announced && !g.Base.Local() {
		return
	}
	addresses := append(o.EndpointAddresses(g.File), g.File.EndpointHost())
	for _, id := range c.IDs() {
		seen := o.Facts[id].KubeVIP
		if !announced && seen.Port != "" && seen.Port != g.Layout.APIServer.Port {
			continue
		} else if !announced {
			addresses = slices.Sorted(maps.Keys(seen.Manifests))
		}
		address, found := lists.Find(addresses, func(a string) bool { return seen.Manifests[a] != "" })
		if !found || !c.Hosts[id].Up() || !o.isControlPlane(g, id) {
			continue
		}
		c.Edit(id, func(h *model.Host) { h.KubeVIP = model.KubeVIPPod{Installed: true, Running: seen.Running} })
		if c.KubeVIP.Source == "" || seen.Running && !c.Hosts[c.KubeVIP.Source].KubeVIP.Running {
			c.KubeVIP = model.KubeVIP{Address: address, Source: id, Manifest: seen.Manifests[address],
				SourceAddress: cmp.Or(c.Hosts[id].Address, o.knownAt(id))}
		}
	}
}

// kubeVIPFailover describes an interruption that a plan's risk does not count.
func (o *Observation) kubeVIPFailover() []string {
	vip := o.Have.KubeVIP.Address
	holder, held := lists.Find(o.Have.IDs(), func(id model.HostID) bool { return slices.Contains(o.Facts[id].Addresses, vip) })
	if !held {
		return nil
	}
	return []string{fmt.Sprintf("kube-vip holds the API's address %s, currently on %s. The address moves if a step stops or restarts "+
		"the API server there, which breaks open connections to it", vip, holder)}
}
