package observe

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/util/lists"
)

// MoveCheck is the result of the queries that precede a host's move.
type MoveCheck struct {
	Clone     string // a previous address at which another machine still runs under the host's name
	OldSource string // the address of an etcd member that it would still reach from its previous address
	Err       error  // what could not be queried, and why
}

// Search is the result of searching an adopted host's files for the previous addresses of hosts that move.
type Search struct {
	Stale  bool   // a file has one
	Failed string // why the files could not be searched
	// Waiting are the hosts whose previous addresses are in the files, and which have not begun to move.
	Waiting model.HostSet
}

// Open reports whether the files have a previous address, or may have.
func (s Search) Open() bool { return s.Stale || s.Failed != "" }

// orReplace returns the advice to remove a host and add it again. An etcd member can only be removed while others have quorum.
func orReplace(o *Observation, id model.HostID, f inspect.Facts, how string) string {
	if f.Data && !slices.ContainsFunc(o.IDs(), func(other model.HostID) bool { return other != id && o.Facts[other].EtcdHealth }) {
		return ". It can be replaced only while other etcd members have quorum"
	}
	return fmt.Sprintf(", or remove %s from the file and apply, then add it %s and apply again", id, how)
}

// otherAddresses returns what the certificates of a host depend on besides its address. After a move, the etcd peer certificate is the only
// record of a previous address that the host still has.
func otherAddresses(at layout.Layout, f inspect.Facts, address string) goal.Addresses {
	previous := f.Previous(address)
	all := slices.Clone(previous)
	if cert, err := pki.First(f.Files[at.PKI.Leaf(pki.EtcdPeer).Cert]); err == nil {
		all = append(all, inspect.IPs(lists.Map(cert.IPAddresses, net.IP.String))...)
	}
	out := goal.Addresses{Previous: previous, Remaining: lists.Where(all, func(a string) bool { return a != address && f.Has(a) }),
		Begun: f.Move.BegunFor == address}
	if !out.Begun && len(lists.Without(previous, out.Remaining)) == 0 {
		out.Member, _ = lists.Find(f.Move.Flags["listen-peer-urls"], func(a string) bool { return slices.Contains(previous, a) })
	}
	return out
}

// move returns the progress of a host whose address has changed.
func (o *Observation) move(g *goal.Goal, id model.HostID, f inspect.Facts) model.Move {
	h, wanted := g.Hosts[id]
	if !wanted || f.Err != nil {
		return model.Move{}
	}
	address := h.Node.Address
	from := f.ToLeave(address, append(f.Previous(address), o.knownPreviously(g, h, id, f)...))
	if len(from) == 0 {
		return model.Move{}
	}
	member, listed := o.Etcd.Members[id]
	outdated := peerAddress(member) != address || slices.Contains(member.PeerURLs, etcd.InterimPeerURL(g.Layout.Etcd, address))
	return model.Move{From: model.SetOf(from...), Gone: slices.ContainsFunc(from, func(a string) bool { return !f.Has(a) }),
		Begun: f.Move.BegunFor == address, OldPeerURL: f.Data && (!o.Etcd.Agreed || listed && outdated)}
}

// moving records a host's own move, and what it has to do with those of others.
func (o *Observation) moving(h *model.Host, g *goal.Goal, id model.HostID, f inspect.Facts) {
	h.Redirect, h.StaleAddresses, h.SearchFailed = f.Move.Redirect, o.Searches[id].Open(), o.Searches[id].Failed
	if from := f.Move.RedirectSource; from != "" && !f.Has(from) { // the host has moved since, so replies would not reach it
		h.Redirect.Rules = model.Set[string]{}
	}
	if m := o.move(g, id, f); m.Active() && (!o.recovering(g) || o.movesAfterRestore(g, id)) {
		m.NetworkRestarted, m.Finished = m.Begun && f.Move.Restarted, m.Begun && f.Move.Finished
		m.NoNodeIP = !m.Gone && len(f.Move.Flags["node-ip"]) == 0
		h.Move = m
	}
}

// knownPreviously returns a host's address according to the cluster, which its files may not show: a kubelet needs no --node-ip.
// An adopted worker may use another of its addresses on purpose, so one that it still has counts only while etcd's members move in turn.
func (o *Observation) knownPreviously(g *goal.Goal, h *goal.Host, id model.HostID, f inspect.Facts) []string {
	if h.Node.ControlPlane || h.Node.Etcd {
		if !f.Data {
			return nil
		}
		return inspect.IPs([]string{peerAddress(o.Etcd.Members[id])})
	}
	known := []string{o.API.Nodes[id].Address}
	if of, _ := g.File.Host(string(id)); of.Address == h.Node.Address { // otherwise the stored address is only for SSH
		known = append(known, o.API.Elsewhere[id])
	}
	return lists.Where(inspect.IPs(known), func(a string) bool {
		return a != h.Node.Address && f.KubeletName() == string(id) && !f.Ours() &&
			(!f.Has(a) || a == known[0] && membersMoveInTurn(g.File, o.Facts))
	})
}

// Moves returns the hosts whose addresses have changed. Unlike Have, it is available while the observation is being collected.
func (o *Observation) Moves() map[model.HostID]model.Move {
	all := map[model.HostID]model.Move{}
	for id, f := range o.Facts {
		if m := o.move(o.Goal, id, f); m.Active() {
			all[id] = m
		}
	}
	return all
}

// immovable returns why a host cannot move to the address in the file, and what to do about it; nothing if it can, or need not.
func immovable(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) model.Problem {
	h, m := g.Hosts[id], o.move(g, id, f)
	address, listed := h.Node.Address, peerAddress(o.Etcd.Members[id])
	if why := addressTaken(g, o, id, m); why.Exists() {
		return why
	}
	if !m.Active() {
		return misplacedMember(g, o, id, f)
	}
	why, check := cmp.Or(g.NoMove(h, m.Gone), notInTurn(g, h, m, f)), o.MoveChecks[id]
	switch member := o.Etcd.Members[id]; {
	case !f.Has(address):
		return model.Problem{} // hostProblems reports that
	case check.Clone != "":
		return model.Problemf("the machine at its previous address %s still presents a certificate for %s, so one of the two is a "+
			"clone", check.Clone, id).
			WithFix("power off the one that should not be %s, and give the other one's address in the file", id)
	case f.MemberID != 0 && listed != "" && listed != address && member.ID != f.MemberID:
		return model.Problemf("its data belongs to the etcd member %x, but %s is the member %s at %s, so this is a different machine",
			f.MemberID, id, member.HexID(), listed).
			WithFix("restore %s in the file", listed)
	case why != "":
	case f.Data && o.recovering(g) && !f.Moved(address):
		why = "an address cannot change during a recovery of etcd"
	case check.Err != nil:
		return model.Problemf("it cannot move from %s to %s yet, because quorate could not query %v", m.From, address, check.Err).
			WithFix("resolve that, then apply again")
	case check.OldSource != "": // etcd takes minutes to notice that a connection has lost its source address
		return model.Problemf("it would still reach the etcd member at %s from its previous address %s, and would lose etcd when that "+
			"address is removed", check.OldSource, m.From).
			WithFix("make %s the source address of that route, or remove %s from the host and apply, for one host at a time",
				address, m.From)
	default:
		return stillNamed(g, o, id, m)
	}
	return model.Problemf("its address has changed from %s to %s, but %s", m.From, address, why).
		WithFix("alternatively, restore %s on the host and in the file%s", m.From, orReplace(o, id, f, "with its new address"))
}

// misplacedMember returns the obstacle if a managed etcd lists a host's member at another address than the file does.
func misplacedMember(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) model.Problem {
	address, listed := g.Hosts[id].Node.Address, peerAddress(o.Etcd.Members[id])
	expected := listed == address || (g.Layout.Etcd.Peers.OnLoopback && etcd.OnLoopback(listed))
	if g.Layout.Origins.EtcdUnmanaged() || !f.Data || listed == "" || expected {
		return model.Problem{}
	}
	return model.Problemf("its etcd member is listed at %s, which quorate cannot change to %s", listed, address).
		WithFix("change its peer URL with etcdctl member update%s", orReplace(o, id, f, "with its new address"))
}

// recovering reports whether a recovery is requested, or in progress on any host.
func (o *Observation) recovering(g *goal.Goal) bool {
	return g.Recovery != nil || o.Goal != nil && o.recoveringByFacts()
}

// movesAfterRestore reports whether a host is a worker, and a restore on the existing hosts has its data in place. If the worker has moved
// since the snapshot, its Node has the previous address again, and the move is repeated for the pods that read it from there.
func (o *Observation) movesAfterRestore(g *goal.Goal, id model.HostID) bool {
	n := g.Hosts[id].Node
	return !n.ControlPlane && !n.Etcd && g.Recovery != nil && len(g.Recovery.NewHosts) == 0 && o.Goal != nil && !o.recoveringByFacts()
}

// stillNamed refuses to move a control plane node whose previous address remains in a setting that quorate does not change by itself.
func stillNamed(g *goal.Goal, o *Observation, id model.HostID, m model.Move) model.Problem {
	if h := g.Hosts[id]; !h.Node.ControlPlane && !h.Node.Etcd {
		return model.Problem{}
	}
	moves := g.MovesOf(map[model.HostID]model.Move{id: {From: m.From, Begun: true}})
	for _, old := range m.From.List() {
		names := func(text string) bool { return clone.Readdressed(text, old, "-") != text }
		if names(g.File.Spec.ControlPlaneEndpoint) {
			return model.Problemf("spec.controlPlaneEndpoint still has its previous address %s", old).WithFix("change it too")
		}
		if g.File.FoundAddress(string(id)) == old {
			return model.Problemf("spec.adopted.addresses.%s still has its previous address %s", id, old).WithFix("change it too")
		}
		for _, name := range slices.Sorted(maps.Keys(g.File.Spec.Components)) {
			for flag, values := range g.File.Spec.Components[name].ExtraArgs {
				if !slices.Contains(clone.TokenFlags, flag) && names(strings.Join(values, " ")) {
					return model.Problemf("spec.components.%s.extraArgs.%s still has its previous address %s", name, flag, old).
						WithFix("change it too")
				}
			}
		}
		for _, other := range g.IDs() {
			if server := o.Facts[other].Server; other != id && names(server) && moves.Config(server) == server {
				return model.Problemf("the kubelet on %s reaches the API at %s, which is neither the endpoint nor an API server's port",
					other, server).
					WithFix("change that server in its kubeconfig, and restart it")
			}
		}
	}
	return model.Problem{}
}

// lacksAddress describes a machine that does not have the address that the file specifies.
func lacksAddress(address string, f inspect.Facts) model.Problem {
	has := strings.Join(f.Addresses, ", ")
	if f.Marker == "" && f.KubeletCert == nil {
		return model.Problemf("it does not have the address %s (it has %s)", address, has).
			WithFix("correct internalAddress in the file")
	}
	return model.Problemf("it does not have the address %s (it has %s)", address, has).
		WithFix("configure that address on the host, or give its new address in the file")
}

// OtherHost returns the host in the file that the machine at id's address was set up as, if that is not id.
func OtherHost(g *goal.Goal, id model.HostID, f inspect.Facts) model.HostID {
	name := model.HostID(f.NodeName())
	if f.Ours() || name == "" && f.Installed(model.Etcd) { // a dedicated etcd host has no kubelet
		name = cmp.Or(model.HostID(f.MemberName), name)
	} else if len(f.Previous(g.Host(id).Node.Address)) > 0 && g.Hosts[id] != nil {
		name = model.HostID(f.KubeletName())
	}
	if name == id || g.Hosts[name] == nil {
		return ""
	}
	return name
}

// replacedBy returns why the machine at the address of a removed host is not that host, or "".
func (o *Observation) replacedBy(g *goal.Goal, id model.HostID, f inspect.Facts) string {
	name := OtherHost(g, id, f)
	if _, left := o.API.Left(id); left && f.NodeName() != string(id) {
		name = cmp.Or(name, model.HostID(f.NodeName()))
	}
	what := cmp.Or(string(name), o.otherBalancer(g, id, f))
	if what == "" || g.Hosts[id] != nil {
		return ""
	}
	return fmt.Sprintf("the machine at its address is %s, and is left alone; clean up %s yourself, then run `quorate forget %[2]s`", what, id)
}

// otherBalancer describes the machine at the address of a removed host if it is another, dedicated load balancer host; otherwise it
// returns "". Such a host does not store its name.
func (o *Observation) otherBalancer(g *goal.Goal, id model.HostID, f inspect.Facts) string {
	if f.Marker == "" || f.MemberName != "" || f.KubeletName() != "" || f.Ours() || f.Data || f.Up(model.APIServer) {
		return ""
	}
	if listed, is := lists.Find(g.Base.LoadBalancers, func(n topology.Node) bool { return slices.Contains(f.Addresses, n.Address) }); is {
		return listed.Name
	}
	d, _ := o.API.Left(id)
	if len(d.Roles) > 0 && !slices.Contains(d.Roles, spec.RoleLoadBalancer) && (f.Up(model.Balancer) || f.Up(model.HAProxy)) {
		return "a load balancer host"
	}
	return ""
}
