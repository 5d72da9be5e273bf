package goal

import (
	"net"
	"net/url"
	"slices"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/render/component"
)

// A host that others have set up keeps its programs, its settings, its runtime and
// its kubelet: they count as wanted as they are. Of its static pods only the flags
// that the file names are compared, and of its certificates what they say is what
// they shall say. So the plan for an adopted cluster is empty until the file
// changes, and what is down or has expired is still seen.

// keepsAsFound says that a component of the host is left as it was found. A load
// balancer and a pod network are quorate's, where the file wants them.
func (h *Host) keepsAsFound(v model.Component) bool {
	if v == model.Containerd && h.Inputs.OwnRuntime {
		return true
	}
	if h.Inputs.Layout.Origins.Cloned(v) || v == model.Nginx && h.Inputs.Proxy == component.AdoptedProxy {
		return true
	}
	return h.Origin.Found() && !h.Inputs.Pods[v] && !slices.Contains(model.LocalLBs, v) && v != model.PodNetwork
}

// foundSystem is what quorate sets on a host of others: nothing, but for the names by which
// its load balancers are reached, and in a cluster of hand-written units those of nodes
// that join, for an API server calls a kubelet by its name.
func (h *Host) foundSystem(joins func(topology.Node) bool) System {
	switch sc := h.Inputs; {
	case h.repointed:
		return System{HostsBlock: topology.HostsBlock(sc.Endpoint(), layout.Loopback, nil)}
	case sc.Layout.Origins.Cloned(model.Kubelet):
		nodes := slices.DeleteFunc(slices.Clone(sc.Nodes), func(n topology.Node) bool { return !joins(n) })
		if !sc.Self.ControlPlane || len(nodes) == 0 {
			return System{}
		}
		return System{HostsBlock: topology.HostsBlock("", "", nodes)}
	case !sc.Spec.LoadBalancer.Ours(), !sc.Spec.LogsInTo(sc.Self.Name):
		return System{}
	}
	return System{HostsBlock: h.System.HostsBlock}
}

// AsFound is the state of settings that others have made.
func (s System) AsFound() model.Known[model.Installed] {
	if s.HostsBlock == "" {
		return model.Valid(service.AsFound)
	}
	return model.Valid(s.Digest())
}

// certsOf are the certificates of a host of an adopted cluster. What a certificate
// says that was found is what it shall say, and the names of the file besides. A
// kubelet signs its serving certificate itself there, and who has taken admin.conf
// off a host has had a reason.
func (g *Goal) certsOf(h *Host, seen HostTraits) (out []pki.Cert) {
	if g.Layout.Origins.Cloned(model.Kubelet) {
		return endOnly(g.File.Spec.Adopted.Certificates)
	}
	was := seen.Certs[g.Layout.PKI.Leaf(pki.APIServer).Cert] != nil // a control plane; else it is to become one
	for _, c := range h.Certs {
		found := seen.Certs[c.Path]
		if c.Name == pki.KubeletServer || h.Origin.Found() && c.Name == pki.AdminConf && found == nil && was {
			continue
		}
		// The etcd unit may use the client certificate as its own, and then a host that joins gets a clone of it.
		kept := h.Origin.Found() || g.Layout.PKI.EtcdUnit && c.Path == g.Layout.PKI.EtcdClient.Cert
		if as, err := pki.AsFound(c, found); kept && err == nil {
			if g.File.Spec.LoadBalancer.Ours() { // a kubeconfig leads to the endpoint
				as.Conf = c.Conf
			}
			if c = as; c.Name == pki.APIServer {
				c = c.WithSANs(append(g.File.Spec.SANs(), hostOf(g.File.Spec.ControlPlaneEndpoint))...)
				if h.Inputs.Local() {
					c = c.WithSANs(g.File.EndpointHost())
				}
			}
		}
		out = append(out, c)
	}
	return append(out, g.memberCerts(h)...)
}

func hostOf(endpoint string) string {
	host, _, _ := net.SplitHostPort(endpoint)
	return host
}

// KeepFound completes the goal with what was seen of a cluster that others have
// made: where its hosts' ways lead, and which documents it has at all.
func (g *Goal) KeepFound(have model.Cluster) {
	external := g.File.Spec.LoadBalancer.Kind == spec.ExternalBalancer
	if external {
		g.keepOutside(have)
	}
	if g.File.Spec.Adopted == nil {
		return
	}
	for id, h := range g.Hosts {
		is, seen := have.Hosts[id]
		if !seen {
			continue
		}
		g.Want.Edit(id, func(want *model.Host) {
			g.keepRoute(h, is, want)
			if g.Layout.Origins.Cloned(model.Etcd) {
				g.keepEtcdServers(h, is, want, have)
			} else if h.Origin.Found() && leads(is.EtcdVia) {
				want.EtcdVia = is.EtcdVia
			}
			g.keepProxy(h, is, want, have)
		})
	}
	for _, doc := range []struct{ want, is *model.Known[string] }{{&g.Want.Published.ClusterInfo, &have.Published.ClusterInfo},
		{&g.Want.Published.KubeProxy, &have.Published.KubeProxy}} {
		if doc.is.Is("") { // somebody does without it
			*doc.want = model.Unknown[string]("the cluster has none")
		}
	}
}

// keepRoute completes the route by which a host's kubelet is to reach the API.
func (g *Goal) keepRoute(h *Host, is model.Host, want *model.Host) {
	switch {
	case g.Layout.Origins.Cloned(model.Kubelet):
		keepHandmade(h, is, want)
	case h.repointed, !h.Origin.Found() && g.File.Spec.LoadBalancer.Kind != spec.ExternalBalancer:
	case g.comes(h, is):
		want.Via, want.KubeletServer = model.Is(way(g.Base)), model.Is("https://"+g.Base.Endpoint())
	case leads(is.Via):
		want.Via = is.Via
	}
}

// comes says that a kubelet that others have set up is to go by quorate's load
// balancers: a worker's, and that of a control plane which goes by a name. One that uses
// the server beside it by its address stays with that.
func (g *Goal) comes(h *Host, is model.Host) bool {
	if !g.File.Spec.LoadBalancer.Ours() || !h.Origin.Found() || !h.Node.ControlPlane {
		return g.File.Spec.LoadBalancer.Ours() && h.Origin.Found()
	}
	u, err := url.Parse(is.KubeletServer.Or(""))
	return err == nil && u.Hostname() != "" && net.ParseIP(u.Hostname()) == nil
}

// keepOutside: where somebody else's load balancer leads (by a name, an address,
// straight to a server) is theirs to change.
func (g *Goal) keepOutside(have model.Cluster) {
	for id := range g.Hosts {
		is := have.Hosts[id].Via.Or(model.Route{})
		if is.Kind == model.SharedBalancer || is.Kind == model.FixedServer {
			g.Want.Edit(id, func(want *model.Host) {
				if want.Via.Or(model.Route{}).Kind == model.SharedBalancer {
					want.Via = model.Is(is)
				}
			})
		}
	}
}

// leads says that a way was seen.
func leads(w model.Known[model.Route]) bool { return w.Or(model.Route{}) != (model.Route{}) }

// NeedsOf are the packages that a host needs: of one that was found, those of
// quorate's load balancer.
func (g *Goal) NeedsOf(id model.HostID) []Need {
	h := g.Hosts[id]
	switch {
	case h == nil:
		return (&Host{}).needs(g.Layout)
	case !h.Origin.Found():
		return h.needs(g.Layout)
	case !g.File.Spec.LoadBalancer.Ours() && h.Inputs.Proxy != component.OwnProxy || g.Layout.Origins.Cloned(model.Kubelet),
		h.Origin == model.Elsewhere:
		return nil
	}
	wants := []string{"curl", "nginx", g.Layout.Nginx.Stream}
	return slices.DeleteFunc(h.needs(g.Layout), func(n Need) bool { return !slices.Contains(wants, n.Command) })
}

// originOf is who has set a host up. A blank machine may have the name of one that was found.
func (g *Goal) originOf(name string, seen HostTraits) model.Origin {
	switch {
	case !g.File.Spec.LogsInTo(name):
		return model.Elsewhere
	case g.File.IsFound(name) && !seen.Blank:
		return g.Layout.Origins[model.Kubelet]
	}
	return g.File.Spec.OwnOrigin()
}

// Binary is a program on a host: quorate's, or where others have installed it.
func (g *Goal) Binary(id model.HostID, name string) string {
	if g.Host(id).Origin.Found() {
		return name
	}
	return g.Layout.Binary(name)
}
