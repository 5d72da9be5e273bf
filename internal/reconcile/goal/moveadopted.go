package goal

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"

	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/util/lists"
)

// What quorate renders gets new addresses from the cluster file. What it has adopted is edited: each previous address is replaced.

// learnMoves notes the addresses that control plane nodes and etcd hosts have lost. Adopted files also give up one that a host still has,
// once its move has begun. A restore brings back earlier addresses, but only in the cluster's objects.
func (g *Goal) learnMoves(nodes []topology.Node, seen map[model.HostID]HostTraits) {
	g.left = map[string]topology.Node{}
	for _, n := range nodes {
		for _, survivor := range seen {
			if old := survivor.Moved[n.Name]; old != "" {
				g.left[old], g.moving = n, true
			}
		}
		if a := seen[model.HostID(n.Name)].Addresses; n.ControlPlane || n.Etcd {
			for _, old := range a.Previous {
				if !slices.Contains(a.Remaining, old) {
					g.left[old] = n
				} else if !a.Begun {
					g.waiting = append(g.waiting, model.HostID(n.Name))
				} else if g.Layout.Origins.Adopted() {
					g.left[old], g.remaining = n, append(g.remaining, old)
				}
			}
		}
	}
}

// MovedFrom returns the control plane node or etcd host that has left an address, unless another one has it now. Otherwise it returns "".
func (g *Goal) MovedFrom(address string) model.HostID {
	has := func(n topology.Node) bool { return n.Address == address }
	if n, left := g.left[address]; left && !slices.ContainsFunc(g.controlPlanes, has) && !slices.ContainsFunc(g.members, has) {
		return model.HostID(n.Name)
	}
	return ""
}

// Readdressed replaces such addresses in a text that lists API servers or etcd members.
func (g *Goal) Readdressed(text string) string {
	for old, n := range g.left {
		if g.MovedFrom(old) != "" {
			text = clone.Readdressed(text, old, n.Address)
		}
	}
	return text
}

// CurrentSAN returns what replaces a SAN of the API servers. One that the file lists stays.
func (g *Goal) CurrentSAN(san string) string {
	if slices.Contains(g.File.Spec.SANs(), san) {
		return san
	}
	return g.Readdressed(san)
}

// movedEndpoints returns the previous URLs of an endpoint that is the address of a control plane node.
func (g *Goal) movedEndpoints() (urls []string) {
	address, port, _ := net.SplitHostPort(g.File.Spec.ControlPlaneEndpoint)
	for old, n := range g.left {
		if n.Address == address {
			urls = append(urls, "https://"+net.JoinHostPort(old, port))
		}
	}
	return urls
}

// MovesOf returns the replacements for the hosts' files.
func (g *Goal) MovesOf(all map[model.HostID]model.Move) clone.Moves {
	at := g.Layout
	_, port, _ := net.SplitHostPort(g.Base.Endpoint())
	out := clone.Moves{Ports: []string{at.APIServer.Port, at.Etcd.ClientPort, at.Etcd.PeerPort, cmp.Or(port, at.APIServer.Port)}}
	for _, id := range slices.Sorted(maps.Keys(all)) {
		if m := all[id]; m.Gone || m.Begun {
			out.All = append(out.All, g.Host(id).Move(m))
		} else {
			out.Waiting = append(out.Waiting, g.Host(id).Move(m))
		}
	}
	return out
}

// Edited returns the text of a host's file with the new addresses.
func Edited(m clone.Moves, path, text string) string {
	if path == HostsPath {
		return m.HostsFile(text)
	}
	return m.Config(text)
}

// Move describes the host's move for editing files.
func (h *Host) Move(m model.Move) clone.Move {
	return clone.Move{Name: h.Node.Name, From: m.From.List(), To: h.Node.Address, Server: h.Node.ControlPlane || h.Node.Etcd}
}

// APIClients are the components that have a kubeconfig.
var APIClients = []model.Component{model.ControllerManager, model.Scheduler, model.Kubelet, model.KubeProxy}

// Unrendered returns those of the components that run on the host with adopted units and kubeconfigs.
func (h *Host) Unrendered(components ...model.Component) []model.Component {
	return lists.Where(components, func(v model.Component) bool {
		return h.Services[v] != nil && h.unrendered[v]
	})
}

// FollowsMoves reports whether the host's hosts file and kubeconfigs are adopted, and so are edited when another host moves.
func (h *Host) FollowsMoves() bool {
	return len(h.Unrendered(APIClients...)) > 0 || !h.Node.ControlPlane && len(h.Unrendered(model.Etcd)) > 0
}

// extend requires the host's new address in each certificate of an adopted unit that has a previous one. The previous address stays,
// because the certificate may be etcd's peer certificate.
func (a Addresses) extend(h *Host, found map[string][]byte) {
	if len(a.Previous) == 0 {
		return
	}
	for i, c := range h.Certs {
		is, err := pki.First(found[c.Path])
		if err == nil && c.OnlyEnd && model.SetOf(a.Previous...).Any(lists.Map(is.IPAddresses, net.IP.String)) {
			h.Certs[i] = c.WithSANs(h.Node.Address)
		}
	}
}

// movedCert returns an adopted certificate of a kubeadm cluster as a move requires it. The client certificate for an etcd unit needs
// addresses only if the unit uses it too.
func (g *Goal) movedCert(h *Host, a Addresses, c pki.Cert) pki.Cert {
	switch {
	case c.Name == pki.APIServer: // it may list every control plane node
		c = a.replace(h, c)
		inUse := lists.Where(c.IPs, func(ip string) bool { return slices.Contains(g.remaining, ip) })
		c.IPs = lists.Set(append(lists.Map(lists.Without(c.IPs, inUse), g.CurrentSAN), inUse...))
	case !c.KeepOwner:
		return a.replace(h, c)
	case len(a.Previous) > 0 && g.File.Spec.Adopted.Certificates[c.Path] != "":
		return c.WithSANs(h.Node.Address)
	}
	return c
}

// noAdoptedMove returns why the files of an adopted cluster cannot follow a host's move, or "".
func (g *Goal) noAdoptedMove(h *Host, gone bool) string {
	_, notAddress := netip.ParseAddr(h.Node.Name)
	switch other, taken := g.left[h.Node.Address]; {
	case !gone && h.Node.Etcd && !g.survivesAnyMove():
		return "clients depend on one control plane node, so the API is unavailable while that moves, and quorate moves a member only " +
			"once its host no longer has the previous address: remove that address"
	case notAddress == nil:
		return "its node is named after an address, and a node cannot be renamed"
	case taken && (h.Node.ControlPlane || h.Node.Etcd): // in the adopted files, the address could mean either of them
		return fmt.Sprintf("that is the previous address of %s, whose move is not finished: first give it an unused address and apply",
			other.Name)
	}
	return ""
}

// survivesAnyMove reports whether clients can reach the API without any one control plane node.
func (g *Goal) survivesAnyMove() bool {
	endpoint := hostOf(g.File.Spec.ControlPlaneEndpoint)
	return len(g.controlPlanes) > 1 && !slices.ContainsFunc(g.controlPlanes, func(n topology.Node) bool { return n.Address == endpoint })
}
