package observe

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/util/lists"
)

// membersMoveInTurn reports whether a stacked etcd member is moving from an address that it still has.
func membersMoveInTurn(file *spec.Cluster, facts map[model.HostID]inspect.Facts) bool {
	return slices.ContainsFunc(file.Spec.Hosts, func(h spec.Host) bool {
		f := facts[model.HostID(h.Name)]
		return h.Has(spec.RoleControlPlane) && f.Data && slices.ContainsFunc(f.Previous(h.Internal()), f.Has)
	})
}

// movingAlong returns the --node-ip that an adopted worker gives up because etcd's members move in turn.
func movingAlong(file *spec.Cluster, facts map[model.HostID]inspect.Facts, f inspect.Facts, address string) []string {
	if previous := f.ToLeave(address, f.Move.Flags["node-ip"]); len(previous) > 0 && membersMoveInTurn(file, facts) {
		return previous
	}
	return nil
}

// notInTurn returns why a host's adopted configuration keeps it from moving while it still has its previous address, or "".
func notInTurn(g *goal.Goal, h *goal.Host, m model.Move, f inspect.Facts) string {
	switch {
	case !g.Layout.Origins.Adopted() || !m.Waiting() || len(f.Move.Recorded) > 0 && !f.Move.Finished:
	case slices.Contains(f.Move.Flags["advertise-address"], h.Node.Address):
		return "only its etcd member uses the previous address, perhaps on purpose: remove that address if the member is to move"
	case g.File.Spec.LoadBalancer.Ours() && slices.ContainsFunc(f.Listeners, func(l inspect.Listener) bool {
		return l.Port == g.Layout.APIServer.Port && m.From.Has(l.Address)
	}):
		return "its API server listens only on the previous address, and the load balancers would lose it before its turn: set " +
			"--bind-address to all addresses, or remove the previous address"
	}
	return ""
}

// noteFollowers records which configurations have the previous address of each host that is waiting to move.
func (o *Observation) noteFollowers(c *model.Cluster, g *goal.Goal) {
	for _, m := range g.Moves.Waiting {
		id := model.HostID(m.Name)
		found := model.Followers{
			Balancers: hostsWhere(g, func(at model.HostID) bool {
				return g.Base.MembersAt[m.Name] != "" && g.Want.Hosts[at].EtcdBackends.Or(model.HostSet{}).Has(id)
			}),
			Files: hostsWhere(g, func(at model.HostID) bool { return at != id && o.Searches[at].Waiting.Has(id) }),
		}
		if g.Layout.Origins.Adopted() {
			o.addAdoptedFollowers(g, c, m, &found)
		}
		c.Edit(id, func(h *model.Host) { h.Move.Followers = found })
	}
}

// addAdoptedFollowers adds the configurations that quorate does not render, and that have the previous address of a host.
func (o *Observation) addAdoptedFollowers(g *goal.Goal, c *model.Cluster, m clone.Move, found *model.Followers) {
	id := model.HostID(m.Name)
	named := func(texts ...string) bool {
		return m.Server && slices.ContainsFunc(m.From, func(old string) bool {
			text := strings.Join(texts, " ")
			return clone.Readdressed(text, old, "-") != text
		})
	}
	found.APIServers = hostsWhere(g, func(at model.HostID) bool { return at != id && named(o.Facts[at].EtcdServers...) })
	found.Members = hostsWhere(g, func(at model.HostID) bool { return at != id && named(o.Facts[at].InitialPeers()...) })
	found.Proxies = hostsWhere(g, func(at model.HostID) bool {
		return named(o.Facts[at].Backends...) && g.Hosts[at].Services[model.Nginx].IsAdopted()
	})
	found.Kubeadm = named(string(o.API.KubeadmConfig))
	found.Published = named(c.Published.KubeadmConfig.Or(""), c.Published.ClusterInfo.Or(""))
}

func hostsWhere(g *goal.Goal, has func(model.HostID) bool) model.HostSet {
	return model.SetOf(lists.Where(g.IDs(), has)...)
}
