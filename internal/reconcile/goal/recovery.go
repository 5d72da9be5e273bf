package goal

import (
	"slices"

	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
)

// Recovery is a second goal in addition to the file's: it specifies the survivor and the data to recover from.
type Recovery struct {
	At   model.HostID
	File string // the snapshot's path on the operator's machine, if it is there
	Path string // the snapshot's path on the survivor, if it is there
	etcd.Recovery
	Others model.HostSet // the hosts that have the addresses in Outside
	// Kubeadm is the kubeadm configuration of the snapshot, if the restore is onto new hosts and there is one.
	Kubeadm []byte
}

// Backup is what a restore provides besides the snapshot, for blank hosts.
type Backup struct {
	Keys   pki.Shared    // used only while no host has the cluster's keys
	Bundle *files.Bundle // everything else, such as the configuration of adopted hosts
}

// Model returns the recovery as the planner sees it.
func (r Recovery) Model() model.Recovery {
	return model.Recovery{ID: r.ID, Own: r.From == "", Supersedes: model.SetOf(r.Supersedes...), Others: r.Others, Moved: len(r.Moved) > 0,
		NewHosts: model.SetOf(lists.Map(r.NewHosts, func(name string) model.HostID { return model.HostID(name) })...)}
}

// Recovering fills in the unknown parts of an observation during a recovery. Unreachable hosts are not members of the new etcd, and once
// its data is in place, neither is any host of unknown membership. Facts that only an API server could report are inferred from the
// hosts, or assumed to be as desired.
func Recovering(have *model.Cluster, want model.Cluster) {
	_, at, ok := have.Recovering(want)
	if _, restoring := have.Restoring(); (restoring || !want.Recovery.NewHosts.IsEmpty()) && len(have.Serving()) == 0 {
		have.Published.KubeProxy = want.Published.KubeProxy // so that the restart of kube-proxy can be planned
	}
	if !ok {
		return
	}
	inPlace := have.Hosts[at].Etcd.Recovery.InPlace
	for _, id := range have.IDs() {
		h := have.Hosts[id]
		if id != at && (!h.IsParty() || inPlace && !h.Etcd.Member.Known()) {
			h.Etcd.Member = model.Is(model.NoMember)
		}
		if h.Roles.Node() && !h.Node.Registered.Known() {
			up := h.Runs(model.Kubelet) || !h.Up()
			h.Node = model.NodeState{Registered: model.Is(up), Ready: model.Is(up && h.Up()), Configured: model.Is(up), Drained: model.Is(false)}
		}
		have.Put(id, h)
	}
	for name, a := range have.Addons {
		if !a.Known() {
			have.Addons[name] = want.Addons[name]
		}
	}
}

// Lost returns a test for the Nodes that a restore onto new hosts deletes: those whose name or address a new host reuses, and those
// of departed hosts, which the restored data lists and the file does not, unless they respond.
func (g *Goal) Lost(newHosts []string, departed []kubeapi.Departed, responds func(model.HostID) bool) func(kubeapi.NodeStatus) bool {
	return func(n kubeapi.NodeStatus) bool {
		if h := g.Host(model.HostID(n.Name)); h.Origin == model.FoundPods && h.Node.Address == n.Address {
			return false // the same machine, which keeps its labels and pod CIDR
		}
		reuses := func(name string) bool {
			return name == n.Name || n.Address != "" && g.Host(model.HostID(name)).Node.Address == n.Address
		}
		left := slices.ContainsFunc(departed, func(d kubeapi.Departed) bool { return d.Name == n.Name })
		return slices.ContainsFunc(newHosts, reuses) || left && !responds(model.HostID(n.Name))
	}
}
