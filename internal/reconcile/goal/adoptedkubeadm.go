package goal

import (
	"maps"
	"net"
	"net/url"
	"slices"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// wantAdoptedAddons adds the add-ons of an adopted kubeadm cluster, which are edited and never rendered.
func (g *Goal) wantAdoptedAddons() {
	file, addons := g.File.Spec, g.Want.Addons
	if _, port, err := net.SplitHostPort(g.Base.Endpoint()); err == nil && file.LoadBalancer.Kind == spec.HAProxyBalancer {
		g.editNodes(func(_ *Host, want *model.Host) {
			want.ProxyServer = model.Is(net.JoinHostPort(file.VIPAddress(), port))
		})
	}
	addons[addon.AddonKubeadm] = model.Valid(service.AsFound)
	if g.Upgraded {
		addons[ProxyAddon] = model.Valid(g.Artifacts.Versions.Kubernetes)
	}
	if g.Upgraded && !file.Adopted.PinsDNS() {
		addons[DNSAddon] = model.Valid(g.Base.ImageCoreDNS)
	}
	if file.LoadBalancer.Ours() || g.Base.Local() || g.movedServer() {
		addons[addon.AddonKubeProxy] = model.Valid(service.AsFound)
	}
}

// addedToKubeadm is a host that quorate adds to an adopted kubeadm cluster.
type addedToKubeadm struct{}

func (addedToKubeadm) prepare(g *Goal, h *Host, seen HostTraits) {
	g.followKubeadmCluster(h, seen)
	// A node keeps the runtime that it joined with.
	h.Inputs.PackagedRuntime = g.runs(h, model.Containerd) && !h.Inputs.OwnRuntime && (g.NeedsPackagedRuntime() || seen.PackagedRuntime)
}

// NeedsPackagedRuntime reports whether quorate's containerd is too new for the kubelet of a node that joins now.
func (g *Goal) NeedsPackagedRuntime() bool {
	return g.Layout.Origins.AdoptedKubeadm() && !release.CRIv1.In(g.Artifacts.Versions.Kubernetes)
}

// followKubeadmCluster sets what all hosts of an adopted kubeadm cluster have in common, whoever set them up.
func (g *Goal) followKubeadmCluster(h *Host, seen HostTraits) {
	g.useHostAddress(h)
	h.Inputs.Layout.Kubelet.Data = g.keptKubeletData(seen)
	if h.Inputs.Local() && h.Node.Worker && !h.Node.ControlPlane {
		h.Inputs.Proxy = component.OwnProxy
	}
}

// keptKubeletData applies the path in the cluster file only to new nodes: a kubelet that restarts with another root directory loses
// track of its pods' volumes.
func (g *Goal) keptKubeletData(seen HostTraits) string {
	switch {
	case seen.KubeletRoot == "":
		return g.Layout.Kubelet.Data
	case seen.KubeletRoot == g.Layout.Kubelet.Root && g.Layout.Kubelet.Data != seen.KubeletRoot:
		return ""
	}
	return seen.KubeletRoot
}

func (addedToKubeadm) complete(g *Goal, h *Host, seen HostTraits) {
	g.wantInstalledWithKubeadm(h, seen)
	g.adoptCerts(h, seen, func(c pki.Cert) bool { return c.KeepOwner }) // it is cloned along with the etcd unit
	g.wantAdoptedVersions(h, seen)
	if h.imageSource = g.imageSource(h); h.imageSource != "" && !BringsDNS(g.File, g.Artifacts.Versions) {
		h.imageSource += "; the node has to pull " + h.Inputs.ImageCoreDNS + " itself to run CoreDNS"
	}
}

// route keeps the route of a kubelet behind an external load balancer.
func (addedToKubeadm) route(g *Goal, _ *Host, is model.Host, want *model.Host) {
	if g.File.Spec.LoadBalancer.Kind == spec.ExternalBalancer && hasRoute(is.Via) {
		want.Via = is.Via
	}
}

// adoptedFromKubeadm is a host that kubeadm set up. It gets only what quorate's load balancers need.
type adoptedFromKubeadm struct{}

func (adoptedFromKubeadm) prepare(g *Goal, h *Host, seen HostTraits) {
	g.followKubeadmCluster(h, seen)
	if seen.Docker {
		h.Inputs.Layout = h.Inputs.Layout.WithDocker()
	}
	g.keepComponents(h)
	g.keepLocalRoute(h, seen)
}

func (adoptedFromKubeadm) complete(g *Goal, h *Host, seen HostTraits) {
	block, needs, ours := h.System.HostsBlock, h.needs, g.File.Spec.LoadBalancer.Ours()
	g.keepKubeadmHost(h, seen)
	if h.repointed {
		h.System.HostsBlock = topology.HostsBlock(h.Inputs.Endpoint(), layout.Loopback, nil)
	} else if ours {
		h.System.HostsBlock = block
	}
	if ours || h.Inputs.Proxy == component.OwnProxy {
		h.needs = lists.Where(needs, func(n Need) bool { return slices.Contains([]string{"curl", "nginx", g.Layout.Nginx.Stream}, n.Command) })
	}
	g.wantUpgradeImages(h, g.otherEtcd(h, seen) || g.Upgraded && h.Inputs.Pods[model.Etcd] && seen.Etcd == "")
	h.imageSource = g.imageSource(h)
}

// keepKubeadmHost makes the host's binaries, settings, certificates and kubeconfigs the desired ones.
func (g *Goal) keepKubeadmHost(h *Host, seen HostTraits) {
	h.NoBinaries, h.System, h.needs = service.AsFound, System{}, nil
	maps.DeleteFunc(h.Binaries, func(_ string, f artifact.File) bool { return f.Name != artifact.Balancer })
	if seen.Certs[g.Layout.PKI.Leaf(pki.APIServer).Cert] != nil { // on a control plane node, a missing admin.conf is deliberate
		h.Certs = slices.DeleteFunc(h.Certs, func(c pki.Cert) bool { return c.Name == pki.AdminConf && seen.Certs[c.Path] == nil })
	}
	g.adoptCerts(h, seen, func(pki.Cert) bool { return true })
	g.wantAdoptedVersions(h, seen)
	for v := range h.unrendered {
		h.unrendered[v] = true
	}
}

// adoptCerts completes the certificates of a host in an adopted kubeadm cluster. Those selected by kept retain their contents, and gain
// the SANs in the cluster file. Kubelets in such clusters self-sign their serving certificates.
func (g *Goal) adoptCerts(h *Host, seen HostTraits, kept func(pki.Cert) bool) {
	var out []pki.Cert
	for _, c := range h.Certs {
		if c.Name == pki.KubeletServer {
			continue
		}
		as, err := pki.AsFound(c, seen.Certs[c.Path])
		// Older clusters have no binding for kubeadm's group. Upgrades keep the group, as they do on adopted nodes.
		if c.Name == pki.AdminConf &&
			(!release.ClusterAdminsGroup.In(g.Artifacts.Versions.Kubernetes) || slices.Contains(as.Organizations, pki.MastersGroup)) {
			c.Organizations = []string{pki.MastersGroup}
		}
		if kept(c) && !c.OnlyEnd && err == nil {
			if g.File.Spec.LoadBalancer.Ours() { // kubeconfigs must point to the endpoint
				as.Conf = c.Conf
			}
			if c = g.movedCert(h, seen.Addresses, as); c.Name == pki.APIServer {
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

// MovesKubelet reports whether a kubelet that uses a server is to use quorate's load balancers. On a control plane node, one that uses an
// IP address stays, unless that is a former endpoint: kubeadm before 1.33 gives those kubelets the endpoint, too.
func (g *Goal) MovesKubelet(h *Host, server *url.URL) bool {
	ip := net.ParseIP(server.Hostname())
	former := slices.Contains(g.File.Spec.FormerEndpoints, server.Host) && !ip.IsLoopback() && server.Hostname() != h.Node.Address
	return g.File.Spec.LoadBalancer.Ours() && (!h.Node.ControlPlane || server.Hostname() != "" && ip == nil || former)
}

func (adoptedFromKubeadm) route(g *Goal, h *Host, is model.Host, want *model.Host) {
	keepEtcdRoute(is, want)
	g.routeKubelet(h, is, want)
}

// routeKubelet keeps the route of an adopted kubelet, unless it is to use the endpoint.
func (g *Goal) routeKubelet(h *Host, is model.Host, want *model.Host) {
	u, err := url.Parse(is.KubeletServer.Or(""))
	if err != nil {
		u = &url.URL{}
	}
	byName := u.Hostname() != "" && net.ParseIP(u.Hostname()) == nil
	switch {
	case h.repointed:
	case g.MovesKubelet(h, u), g.restored && g.File.Spec.LoadBalancer.Kind == spec.NoBalancer && !byName && !h.Node.ControlPlane:
		want.Via, want.KubeletServer = model.Is(apiRoute(g.Base)), model.Is("https://"+g.Base.Endpoint())
	case hasRoute(is.Via):
		want.Via = is.Via
	case is.Up() && h.Inputs.Local() && h.Inputs.Proxy == component.NoProxy && !h.Node.ControlPlane && len(g.controlPlanes) == 1:
		want.Via = model.Is(model.Route{Kind: model.FixedServer, Backends: set(g.controlPlanes)}) // see keepLocalRoute
	}
}
