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

// unlisted reports whether a node or etcd member that is not in the file was joined outside quorate, rather than removed from the file.
// That holds if no applied file has listed the host, and it has no marker file. While no API server responds, only the marker file
// can tell, so every other member that a quorum lists is left alone.
func (o *Observation) unlisted(g *goal.Goal, id model.HostID) bool {
	f := o.Facts[id]
	n, node := o.API.Nodes[id]
	_, member := o.Etcd.Members[id]
	switch {
	case g.Layout.Origins.EtcdUnmanaged(), g.Hosts[id] != nil || f.Marker != "" || n.Leaving || !node && !member:
		return false
	case o.API.Err != nil:
		return o.Etcd.Agreed && !g.Departs(id, false)
	}
	return o.neverNamed(g, id, f, n)
}

func (o *Observation) neverNamed(g *goal.Goal, id model.HostID, f inspect.Facts, n kubeapi.NodeStatus) bool {
	d, left := o.API.Left(id)
	if by, other := o.renamed(g, id); other { // a new machine can reuse the address of a removed one
		ours := left || o.API.InAppliedFile(id) || o.Facts[by].Marker != "" // apply replaces the stored file before it deletes the Node
		gone := ours && reinstalled(o.Facts[by], by)                        // its Node stays Ready for almost a minute
		return n.Ready && !gone || o.Facts[by].MemberName == string(id)
	}
	if left && !d.Found && f.Err == nil && n.Ready { // no marker file: another machine has joined under the old name
		return true
	}
	if g.Departs(id, left || o.API.InAppliedFile(id)) {
		return false
	}
	return g.Layout.Origins.Adopted() || len(o.API.Applied) > 0 // in a new cluster, every node is quorate's until a file is stored
}

// reinstalled reports whether a machine was observed to run no node other than name: it is empty, or was set up under that name.
func reinstalled(f inspect.Facts, name model.HostID) bool {
	empty := f.KubeletCert == nil && !f.Up(model.Kubelet) && len(f.Foreign) == 0
	return f.Err == nil && (empty || f.MemberName == string(name))
}

// renamed returns the host in the file that has the same address as id, which is not in the file.
func (o *Observation) renamed(g *goal.Goal, id model.HostID) (model.HostID, bool) {
	at := o.knownAt(id)
	return lists.Find(g.IDs(), func(by model.HostID) bool { return at != "" && g.Hosts[by].Node.Address == at })
}

// knownAt returns a host's address according to the API or etcd.
func (o *Observation) knownAt(id model.HostID) string {
	return cmp.Or(o.API.Nodes[id].Address, peerAddress(o.Etcd.Members[id]))
}

// byEtcd fills in a host that is known only through the status of its etcd member.
func byEtcd(h model.Host, s etcd.Status) model.Host {
	if s.Leader == 0 {
		return h
	}
	h.Reached, h.Etcd.Healthy, h.Etcd.Data = model.Is(true), model.Is(true), model.Is(true)
	h.Components[model.Etcd].Running = model.Is(service.AsFound)
	return h
}
