package observe

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/lists"
)

// EndpointAddresses returns the endpoint's addresses, as resolved on the hosts.
func (o *Observation) EndpointAddresses(file *spec.Cluster) (out []string) {
	name := file.EndpointHost()
	if net.ParseIP(name) != nil {
		return []string{name}
	}
	for id, f := range o.Facts {
		h, _ := file.Host(string(id))
		if file.Spec.LoadBalancer.Kind == spec.LocalBalancer || h.Has(spec.RoleControlPlane) || f.Up(model.APIServer) {
			out = append(out, f.EndpointAt...)
		}
		if strings.HasPrefix(f.Server, "https://"+name+":") {
			out = append(out, f.Resolved...)
		}
	}
	return lists.Set(out)
}

// kubeVIP records the kube-vip static pods that announce an external endpoint or, if the nodes connect through loopback, an address for
// other clients. Only a control plane node can be the source of their manifest, because its copies run with the administrator's kubeconfig.
func (o *Observation) kubeVIP(g *goal.Goal, c *model.Cluster, now time.Time) {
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
		pod := model.KubeVIPPod{Installed: true, Running: seen.Running, Updated: o.Facts[id].Trusted[seen.Kubeconfig] != nil}
		c.Edit(id, func(h *model.Host) { h.KubeVIP = pod })
		if c.KubeVIP.Source == "" || seen.Running && !c.Hosts[c.KubeVIP.Source].KubeVIP.Running {
			c.KubeVIP = model.KubeVIP{Address: address, Source: id, Manifest: seen.Manifests[address],
				SourceAddress: cmp.Or(c.Hosts[id].Address, o.knownAt(id))}
		}
	}
	c.KubeVIP.Holder, _ = lists.Find(c.IDs(), func(id model.HostID) bool { return slices.Contains(o.Facts[id].Addresses, c.KubeVIP.Address) })
	for _, id := range c.KubeVIPNodes() {
		stale := o.Shared != nil && c.Hosts[id].KubeVIP.Updated && o.staleKubeVIP(g, *c, id, now)
		// Without leader election, kube-vip holds the address whatever its certificate.
		client, err := pki.First(o.Facts[id].KubeVIP.Client)
		expired := err == nil && now.After(client.NotAfter) && !slices.Contains(o.Facts[id].Addresses, c.KubeVIP.Address)
		c.Edit(id, func(h *model.Host) { h.KubeVIP.Stale, h.KubeVIP.Expired = stale, expired })
	}
}

// staleKubeVIP reports whether a running kube-vip, which reads its kubeconfig only at startup, must restart for one that its host has or is
// about to get. One that holds the address exits when it is rejected, but the others would keep running and never take over. So the only
// kube-vip needs no restart, and no outage, for a renewal.
func (o *Observation) staleKubeVIP(g *goal.Goal, c model.Cluster, id model.HostID, now time.Time) bool {
	f, h, ca := o.Facts[id], c.At(id), o.Shared.CA
	pod := f.KubeVIP
	if ca.Outdates(pod.CAs) && (c.LacksCAs(h) || !bytes.Equal(pod.CAs, f.Trusted[pod.Kubeconfig])) {
		return true
	}
	text, renews := f.Files[pod.Kubeconfig]
	if !renews {
		text = f.Personal[pod.Kubeconfig]
	}
	current, err := pki.First(text)
	loaded, err2 := pki.First(pod.Client)
	if err != nil || err2 != nil {
		return false
	}
	is, err := pki.Inspect(pod.Client, ca.Cert)
	due := err == nil && is.Due(now) && len(c.KubeVIPNodes()) > 1
	return ca.Replaced(loaded) || due && (!current.Equal(loaded) || renews && !model.Same(h.Certs, g.Want.At(id).Certs))
}

// kubeVIPFailover describes an interruption that a plan's risk does not count.
func (o *Observation) kubeVIPFailover() []string {
	vip := o.Have.KubeVIP
	if vip.Holder == "" {
		return nil
	}
	return []string{fmt.Sprintf("kube-vip holds the API's address %s, currently on %s. The address moves if a step stops or restarts "+
		"the API server or kube-vip there, which breaks open connections to it", vip.Address, vip.Holder)}
}
