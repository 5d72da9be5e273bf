package goal

import (
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
)

// leaveEtcdUnmanaged drops the certificates and the version of an etcd that quorate only queries.
func (h *Host) leaveEtcdUnmanaged() {
	h.Certs = slices.DeleteFunc(h.Certs, func(c pki.Cert) bool { return c.Issuer == pki.EtcdCA }) // quorate does not have that CA's key
	if s := h.Services[model.Etcd]; s != nil {
		s.Version = "" // even on a host that was reinstalled
	}
	if h.Node.Etcd {
		h.EtcdAt = h.Node.Address // its certificate may not cover loopback
	}
}

// unmanagedMember is a host that runs only a member of an unmanaged etcd, beside an adopted kubeadm cluster. quorate does not log in to it.
type unmanagedMember struct{}

func (unmanagedMember) prepare(g *Goal, h *Host, seen HostTraits) {
	g.followKubeadmCluster(h, seen)
	g.keepComponents(h)
}

func (unmanagedMember) complete(g *Goal, h *Host, seen HostTraits) { g.keepKubeadmHost(h, seen) }

func (unmanagedMember) route(g *Goal, h *Host, is model.Host, want *model.Host) {
	keepEtcdRoute(is, want)
	g.routeKubelet(h, is, want)
}
