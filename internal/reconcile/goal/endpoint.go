package goal

import (
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/render/component"
)

// endpoint sets how clients other than the kubelet reach the endpoint from a host. What an externally managed name resolves to is
// unknown, and is not compared.
func (g *Goal) endpoint(m *model.Host, h *Host) {
	for _, c := range h.Certs {
		if c.Name == pki.AdminConf {
			m.AdminServer = model.Is(c.Conf)
		}
	}
	if m.Roles.Node() && g.File.Spec.LoadBalancer.Kind == spec.ExternalBalancer {
		m.EndpointUp = model.Is(true)
	}
	m.NameResolvesTo = model.Is(g.ResolvesTo(h.System.HostsBlock))
}

// ResolvesTo returns the kind of route to which a block in a hosts file maps the endpoint's name.
func (g *Goal) ResolvesTo(block string) model.RouteKind {
	switch _, to := topology.ResolvedTo(block, g.File.EndpointHost(), g.File.Spec.VIPAddress()); to {
	case "":
		return model.NoRoute
	case layout.Loopback:
		return model.LocalBalancer
	}
	return model.SharedAddress
}

// published returns the server URLs that the cluster's ConfigMaps should have.
func (g *Goal) published(in component.Inputs) (p model.Published) {
	url := "https://" + in.Endpoint()
	p.ClusterInfo = model.Is(url)
	for _, e := range in.Spec.FormerEndpoints {
		p.Former = p.Former.With("https://" + e)
	}
	p.Former = p.Former.With(g.movedEndpoints()...)
	return p
}
