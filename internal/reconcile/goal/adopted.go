package goal

import (
	"maps"
	"net"
	"net/url"
	"slices"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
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

// addedToKubeadm completes a host that quorate adds to an adopted kubeadm cluster.
func (g *Goal) addedToKubeadm(h *Host, seen HostTraits) {
	g.kubeadmHost(h, seen)
	g.adoptCerts(h, seen, func(c pki.Cert) bool { return c.KeepOwner }) // it is cloned along with the etcd unit
	g.foundVersions(h, seen)
}

// adoptedFromKubeadm completes a host that kubeadm has set up. It gets nothing but what quorate's load balancers need.
func (g *Goal) adoptedFromKubeadm(h *Host, seen HostTraits) {
	h.NoBinaries = service.AsFound
	maps.DeleteFunc(h.Binaries, func(_ string, f artifact.File) bool { return f.Name != artifact.Balancer })
	if seen.Certs[g.Layout.PKI.Leaf(pki.APIServer).Cert] != nil { // a control plane node: admin.conf is only missing on purpose
		h.Certs = slices.DeleteFunc(h.Certs, func(c pki.Cert) bool { return c.Name == pki.AdminConf && seen.Certs[c.Path] == nil })
	}
	g.adoptCerts(h, seen, func(pki.Cert) bool { return true })
	g.foundVersions(h, seen)
	block, needs := h.System.HostsBlock, h.needs
	h.System, h.needs = System{}, nil
	if h.Origin == model.Elsewhere {
		return
	}
	ours := g.File.Spec.LoadBalancer.Ours()
	if h.repointed {
		h.System.HostsBlock = topology.HostsBlock(h.Inputs.Endpoint(), layout.Loopback, nil)
	} else if ours {
		h.System.HostsBlock = block
	}
	if ours || h.Inputs.Proxy == component.OwnProxy {
		h.needs = lists.Where(needs, func(n Need) bool { return slices.Contains([]string{"curl", "nginx", g.Layout.Nginx.Stream}, n.Command) })
	}
	g.foundImages(h, g.otherEtcd(h, seen) || g.Upgraded && h.Inputs.Pods[model.Etcd] && seen.Etcd == "")
}

// State is the value by which a host's settings are compared. Without a block in the hosts file, quorate sets nothing.
func (s System) State() model.Known[model.Installed] {
	if s.HostsBlock == "" {
		return model.Valid(service.AsFound)
	}
	return model.Valid(s.Digest())
}

// adoptCerts completes the certificates of a host in an adopted kubeadm cluster. One that is kept goes on saying what it says,
// and gains the names of the file. Kubelets sign their own serving certificates there.
func (g *Goal) adoptCerts(h *Host, seen HostTraits, kept func(pki.Cert) bool) {
	var out []pki.Cert
	for _, c := range h.Certs {
		if c.Name == pki.KubeletServer {
			continue
		}
		if as, err := pki.AsFound(c, seen.Certs[c.Path]); kept(c) && !c.OnlyEnd && err == nil {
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
	h.Certs = out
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
			g.policyFor(h).route(g, h, is, want)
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

// wantMarkers asks for the marker file on every host of an adopted cluster.
func (g *Goal) wantMarkers() {
	for id := range g.Hosts {
		g.Want.Edit(id, func(want *model.Host) { want.Marked = model.Is(true) })
	}
}

// addedRoute keeps the route of a kubelet that quorate has set up behind an external load balancer.
func (g *Goal) addedRoute(_ *Host, is model.Host, want *model.Host) {
	if g.File.Spec.LoadBalancer.Kind == spec.ExternalBalancer && leads(is.Via) {
		want.Via = is.Via
	}
}

// keepRoute completes the route of an adopted kubelet in a kubeadm cluster. It moves to quorate's load balancers,
// except on a control plane node that uses its own API server by address.
func (g *Goal) keepRoute(h *Host, is model.Host, want *model.Host) {
	u, err := url.Parse(is.KubeletServer.Or(""))
	byName := err == nil && u.Hostname() != "" && net.ParseIP(u.Hostname()) == nil
	switch lb := g.File.Spec.LoadBalancer; {
	case h.repointed:
	case lb.Ours() && (byName || !h.Node.ControlPlane), g.movedServer() && !byName && !h.Node.ControlPlane:
		want.Via, want.KubeletServer = model.Is(way(g.Base)), model.Is("https://"+g.Base.Endpoint())
	case leads(is.Via):
		want.Via = is.Via
	}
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

// Binary is a program on a host: quorate's, or where others have installed it.
func (g *Goal) Binary(id model.HostID, name string) string {
	if g.Host(id).Origin.Found() {
		return name
	}
	return g.Layout.Binary(name)
}
