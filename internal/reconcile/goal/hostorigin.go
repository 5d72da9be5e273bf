package goal

import "quorate.dev/quorate/internal/model"

// hostOrigin is the part of a host's desired state that depends on who set up the host. The implementations share plain functions, and
// none embeds another.
type hostOrigin interface {
	// prepare runs before the host's certificates and services are rendered, and complete afterwards.
	prepare(g *Goal, h *Host, seen HostTraits)
	complete(g *Goal, h *Host, seen HostTraits)
	// route keeps the observed routes that quorate does not manage.
	route(g *Goal, h *Host, is model.Host, want *model.Host)
}

func (g *Goal) hostOriginOf(h *Host) hostOrigin {
	switch cluster := g.Layout.Origins; {
	case cluster.Cloned(model.Kubelet) && h.Origin.Found():
		return handmadeHost{}
	case cluster.Cloned(model.Kubelet):
		return clonedHost{}
	case h.Origin == model.Elsewhere:
		return unmanagedMember{}
	case h.Origin.Found():
		return adoptedFromKubeadm{}
	case cluster.AdoptedKubeadm():
		return addedToKubeadm{}
	case cluster.Kubeadm():
		return kubeadmHost{}
	}
	return systemdHost{}
}
