package goal

import (
	"net"
	"net/netip"
	"path"
	"slices"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
)

// kubeadmHost is a host on which quorate installs everything, and kubeadm writes the manifests.
type kubeadmHost struct{}

func (kubeadmHost) prepare(g *Goal, h *Host, _ HostTraits)      { g.useHostAddress(h) }
func (kubeadmHost) complete(g *Goal, h *Host, seen HostTraits)  { g.wantInstalledWithKubeadm(h, seen) }
func (kubeadmHost) route(*Goal, *Host, model.Host, *model.Host) {}

// useHostAddress points the kubeconfigs of the control plane components to the host's address, as kubeadm does.
func (g *Goal) useHostAddress(h *Host) { h.localServer = g.Layout.APIServer.URL(h.Node.Address) }

// wantInstalledWithKubeadm is wantInstalled, plus kubeadm itself and the image of kube-proxy.
func (g *Goal) wantInstalledWithKubeadm(h *Host, seen HostTraits) {
	g.wantInstalled(h, seen)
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
