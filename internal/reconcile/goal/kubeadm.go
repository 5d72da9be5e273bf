package goal

import (
	"net"
	"net/netip"
	"path"
	"slices"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/render/addon"
)

// kubeadmHost completes a host on which quorate installs everything, and kubeadm writes the manifests.
func (g *Goal) kubeadmHost(h *Host, seen HostTraits) {
	g.ownHost(h, seen)
	if !h.Node.ControlPlane && !h.Node.Worker {
		return
	}
	h.Images = append(h.Images, h.Inputs.ImageKubeProxy)
	slices.Sort(h.Images)
	for _, f := range h.Built.Binaries {
		if f.Name == "kubeadm" {
			h.Binaries[g.Layout.Binary(f.Name)] = f
		}
		if slices.Contains([]string{"kubeadm", "kubelet", "crictl"}, f.Name) || f.Name == "kubectl" && h.Node.ControlPlane {
			h.Binaries[path.Join(h.Inputs.Layout.Commands, f.Name)] = f // operators and kubeadm expect them on the PATH
		}
	}
}

// wantProxyPods sets the server in kubeadm's ConfigMaps, and the one to which each kube-proxy pod connects. A kube-proxy unit needs
// neither, because its stamp covers its kubeconfig.
func (g *Goal) wantProxyPods() {
	url, p := "https://"+g.Base.Endpoint(), &g.Want.Published
	p.KubeProxy, p.KubeadmConfig = model.Is(url), model.Is("")
	if g.File.Spec.ControlPlaneEndpoint != "" {
		p.KubeadmConfig = model.Is(url)
	}
	name, port, err := net.SplitHostPort(g.Base.Endpoint())
	_, noAddress := netip.ParseAddr(name)
	g.editNodes(func(h *Host, want *model.Host) {
		switch lb := g.File.Spec.LoadBalancer; {
		case err != nil:
		case lb.Kind == spec.NoBalancer:
			want.ProxyServer = model.Is(g.Base.Endpoint())
		case lb.OnEveryHost() && noAddress != nil, h.repointed:
			want.ProxyServer = model.Is(net.JoinHostPort(layout.Loopback, port))
		}
	})
}

// editNodes changes the desired state of every host that has a kubelet.
func (g *Goal) editNodes(change func(*Host, *model.Host)) {
	for id, h := range g.Hosts {
		if g.Want.Hosts[id].Roles.Node() {
			g.Want.Edit(id, func(want *model.Host) { change(h, want) })
		}
	}
}

// wantAdoptedKubeadm completes the desired state of an adopted kubeadm cluster, whose addons are edited and never rendered.
func (g *Goal) wantAdoptedKubeadm() {
	g.wantMarkers()
	g.wantProxyPods()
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
		addons[DNSAddon] = model.Valid(g.Artifacts.Versions.CoreDNS)
	}
	if file.LoadBalancer.Ours() || g.Base.Local() || g.movedServer() {
		addons[addon.AddonKubeProxy] = model.Valid(service.AsFound)
	}
}
