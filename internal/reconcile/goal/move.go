package goal

import (
	"slices"

	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
)

// Addresses are those of a host's addresses that differ from the one in the file.
type Addresses struct {
	Previous []string // it is configured for them, or was when its move began
	// Remaining are previous addresses that it still has. Its connections may come from them, and clients may still connect to them.
	Remaining []string
	// Member is the previous address at which its etcd member serves until the move begins; "" if it has begun, or cannot wait.
	Member string
	Begun  bool // see model.Move
}

// membersAt returns component.Inputs.MembersAt. An API server listens on all addresses, so only etcd's members need to be followed.
func membersAt(seen map[model.HostID]HostTraits) map[string]string {
	at := map[string]string{}
	for id, s := range seen {
		if s.Addresses.Member != "" {
			at[string(id)] = s.Addresses.Member
		}
	}
	return at
}

// interim reports whether certify adds an address only for as long as the move is recorded. Afterwards, the etcd peer certificate is the
// only record of those that remain.
func (a Addresses) interim(h *Host) bool {
	if h.Node.Etcd {
		return len(lists.Without(a.Previous, a.Remaining)) > 0
	}
	return h.Node.ControlPlane && len(a.Remaining) > 0
}

// certify adds previous addresses to a certificate that has the host's address. etcd's members need them to verify a peer at its listed
// URL. A worker gets none, because it could claim to have had the address of an API server.
func (a Addresses) certify(h *Host, c pki.Cert) pki.Cert {
	if !h.Node.ControlPlane && !h.Node.Etcd || !slices.Contains(c.IPs, h.Node.Address) {
		return c
	}
	if c.Name == pki.EtcdPeer {
		c = c.WithSANs(a.Previous...)
	}
	return c.WithSANs(a.Remaining...)
}

// replace gives an adopted certificate the host's new address in place of its previous ones.
func (a Addresses) replace(h *Host, c pki.Cert) pki.Cert {
	others := lists.Without(c.IPs, a.Previous)
	if len(others) == len(c.IPs) {
		return c
	}
	c.IPs = lists.Add(others, h.Node.Address)
	return a.certify(h, c)
}

// NoMove returns why a host's address cannot be changed, or "" if it can. gone means that it no longer has the previous one.
func (g *Goal) NoMove(h *Host, gone bool) string {
	if why := feature.MoveMember.Refusal(g.Layout.Origins); why != "" && h.Node.Etcd {
		return why
	}
	if g.Layout.Origins.Adopted() {
		if why := g.noAdoptedMove(h, gone); why != "" {
			return why
		}
	}
	if !gone && h.Node.Etcd && slices.ContainsFunc(g.IDs(), func(id model.HostID) bool {
		return g.Hosts[id].Node.ControlPlane && !g.Hosts[id].Node.Etcd
	}) {
		return "with external etcd, quorate moves a member only once its host no longer has the previous address: remove that address"
	}
	return ""
}
