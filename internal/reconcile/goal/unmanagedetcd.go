package goal

import (
	"slices"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
)

// unmanagedEtcd is an etcd that quorate only queries.
type unmanagedEtcd struct{ managedEtcd }

func (unmanagedEtcd) complete(_ *Goal, h *Host, _ HostTraits) {
	h.Certs = slices.DeleteFunc(h.Certs, func(c pki.Cert) bool { return c.Issuer == pki.EtcdCA }) // quorate does not have that CA's key
	if s := h.Services[model.Etcd]; s != nil {
		s.Version = "" // even on a host that was reinstalled
	}
	if h.Node.Etcd {
		h.EtcdAt = h.Node.Address // its certificate may not cover loopback
		h.immovable = "quorate does not manage its etcd member, and so cannot move it"
	}
}

func (unmanagedEtcd) queried(members []topology.Node) []model.HostID { return set(members).List() }

// urls omits the peer port, which may be open only to members.
func (unmanagedEtcd) urls(at layout.Etcd, address string) []string {
	return []string{at.ClientURL(address)}
}

// unmanagedMember is a host that runs only a member of an unmanaged etcd, beside an adopted kubeadm cluster. quorate does not log in to it.
type unmanagedMember struct{ adoptedFromKubeadm }

func (unmanagedMember) complete(g *Goal, h *Host, seen HostTraits) { g.keepKubeadmHost(h, seen) }
