package observe

import (
	"cmp"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/lists"
)

// unlisted says that a node or a member of etcd which the file does not name is not seen
// to have left it: neither the file that was applied last nor an earlier one has named it,
// and it bears no mark of the cluster. It is whose who has joined it. While no API server
// answers, only a mark tells: then all else that a quorum lists as a member is left alone.
func (o *Observation) unlisted(g *goal.Goal, id model.HostID) bool {
	f := o.Facts[id]
	n, node := o.API.Nodes[id]
	_, member := o.Etcd.Members[id]
	switch {
	case g.Hosts[id] != nil || f.Marker != "" || n.Leaving || g.Want.Origins.EtcdUnmanaged() || !node && !member:
		return false
	case o.API.Err != nil:
		return o.Etcd.Agreed && !g.Departs(id, false)
	}
	return o.neverNamed(g, id, f, n)
}

func (o *Observation) neverNamed(g *goal.Goal, id model.HostID, f inspect.Facts, n kubeapi.NodeStatus) bool {
	d, left := o.API.Left(id)
	if by, other := o.renamed(g, id); other { // a new machine can have the address of one that left
		ours := left || o.API.InAppliedFile(id) || o.Facts[by].Marker != "" // apply replaces the stored file before it deletes the Node
		gone := ours && reinstalled(o.Facts[by], by)                        // its Node stays Ready for almost a minute
		return n.Ready && !gone || o.Facts[by].MemberName == string(id)
	}
	if left && !d.Found && f.Err == nil && n.Ready { // without a mark: another machine, which somebody has joined by an old name
		return true
	}
	if g.Departs(id, left || o.API.InAppliedFile(id)) {
		return false
	}
	return g.Want.Origins.Adopted() || len(o.API.Applied) > 0 // before it keeps a file, all in it is quorate's
}

// reinstalled reports whether a machine is seen to run no node other than name: it is empty, or was set up under that name.
func reinstalled(f inspect.Facts, name model.HostID) bool {
	empty := f.KubeletCert == nil && !f.Up(model.Kubelet) && len(f.Foreign) == 0
	return f.Err == nil && (empty || f.MemberName == string(name))
}

// renamed is the host of the file that has the address of one that the file does not name.
func (o *Observation) renamed(g *goal.Goal, id model.HostID) (model.HostID, bool) {
	at := o.knownAt(id)
	return lists.Find(g.IDs(), func(by model.HostID) bool { return at != "" && g.Hosts[by].Node.Address == at })
}

// knownAt is the address by which the API or etcd knows a host.
func (o *Observation) knownAt(id model.HostID) string {
	return cmp.Or(o.API.Nodes[id].Address, peerAddress(o.Etcd.Members[id]))
}

// byEtcd is a host of which only its member of etcd is known, by what that says.
func byEtcd(h model.Host, s etcd.Status) model.Host {
	if s.Leader == 0 {
		return h
	}
	h.Reached, h.Etcd.Healthy, h.Etcd.Data = model.Is(true), model.Is(true), model.Is(true)
	h.Components[model.Etcd].Running = model.Is(service.AsFound)
	return h
}
