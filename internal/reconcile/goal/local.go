package goal

import (
	"net/netip"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/render/component"
)

// keepLocalRoute decides how an adopted node reaches the API when the load balancer is of kind local. A node on which the endpoint's
// name resolves to one control plane node stays as it is while that node is the only one. After that it is repointed: the name
// resolves to loopback, where a worker gets quorate-lb.
func (g *Goal) keepLocalRoute(h *Host, seen HostTraits) {
	n, at := h.Node, h.Inputs.Layout
	if !h.Inputs.Local() || !n.ControlPlane && !n.Worker {
		return
	}
	elsewhere := slices.ContainsFunc(seen.EndpointAt, func(address string) bool {
		address = g.Readdressed(address)
		ip, err := netip.ParseAddr(address)
		lone := len(g.controlPlanes) == 1 && address == g.controlPlanes[0].Address
		own := n.ControlPlane && (address == n.Address || slices.Contains(seen.Addresses.Previous, address))
		return err == nil && !ip.IsLoopback() && !lone && !own
	})
	h.repointed = elsewhere || seen.NamesLoopback
	if !n.ControlPlane && g.File.Spec.HasProxy(n.Name) {
		h.Inputs.Proxy = component.AdoptedProxy
		h.Services[model.Nginx] = &service.Service{Name: at.Unit(model.Nginx), Kind: service.AdoptedProxy{Config: at.Nginx.Config}}
	} else if !h.repointed {
		h.Inputs.Proxy = component.NoProxy
	}
}

// KeepPublished preserves the servers in the cluster's ConfigMaps when the load balancer is of kind local. A server that is being removed
// is replaced by a remaining control plane node, for the sake of nodes that are joined manually. One that moves gets its new address.
func (g *Goal) KeepPublished(have model.Published, leaves func(url string) bool) {
	if !g.Base.Local() {
		return
	}
	want := have
	for _, doc := range []*model.Known[string]{&want.ClusterInfo, &want.KubeadmConfig, &want.KubeProxy} {
		switch server := doc.Or(""); {
		case server == "":
			*doc = model.Unknown[string]("the cluster has none")
		case g.Readdressed(server) != server:
			*doc, want.Former = model.Is(g.Readdressed(server)), want.Former.With(server)
		case leaves(server):
			*doc, want.Former = model.Is(g.Layout.APIServer.URL(g.controlPlanes[0].Address)), want.Former.With(server)
		}
	}
	g.Want.Published = want
}
