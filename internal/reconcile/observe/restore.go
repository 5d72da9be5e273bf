package observe

import (
	"maps"
	"slices"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/lists"
)

// nameLostClusters extends each record of etcd.LostCluster to the clusters that hosts are seen to belong to, except those that
// the latest such restore or a later recovery created. It does so only while a host has the data of one of the latter: if all
// members were restored by hand since, their cluster is not the lost one.
func nameLostClusters(facts map[model.HostID]inspect.Facts) {
	var recovered, seen, stored []string
	latest := ""
	for _, f := range facts {
		for _, s := range f.Past {
			if s.ID == etcd.LostCluster {
				latest = max(latest, s.At)
			}
		}
	}
	for _, f := range facts {
		for _, s := range f.Past {
			if s.At >= latest {
				recovered = append(recovered, s.By)
			}
		}
		if f.Recovery != nil {
			recovered = append(recovered, f.Recovery.ID)
		}
		seen, stored = append(seen, f.DataOf, f.Balancer.Cluster), append(stored, f.DataOf)
	}
	if !slices.ContainsFunc(stored, func(id string) bool { return slices.Contains(recovered, id) }) {
		return
	}
	lost := lists.Without(lists.Set(seen), append(recovered, ""))
	for at, f := range facts {
		record, found := lists.Find(f.Past, func(s etcd.Superseded) bool { return s.ID == etcd.LostCluster })
		if !found {
			continue
		}
		for _, id := range lists.Without(lost, f.SupersededIDs()) {
			f.Past = append(f.Past, etcd.Superseded{ID: id, By: record.By, At: record.At, Line: record.Line})
		}
		facts[at] = f
	}
}

// HideLost removes the lost hosts from what the API server reports after a restore onto new hosts, until a step has removed them
// from the restored data. Their Nodes are still Ready there, and have addresses and pod CIDRs that new hosts may need.
func (o *Observation) HideLost() {
	for _, f := range o.Facts {
		if !awaitsPruning(f) {
			continue
		}
		r := f.Recovery
		responds := func(id model.HostID) bool { f, queried := o.Facts[id]; return queried && f.Err == nil }
		lost := o.Goal.Lost(r.NewHosts, o.API.Departed, responds)
		o.API.Departed = lists.Where(o.API.Departed, func(d kubeapi.Departed) bool { return responds(model.HostID(d.Name)) })
		o.API.Elsewhere = nil
		maps.DeleteFunc(o.API.Nodes, func(_ model.HostID, n kubeapi.NodeStatus) bool { return lost(n) })
	}
}

// AwaitsPruning reports whether the data of a restore onto new hosts still refers to the lost ones.
func (o *Observation) AwaitsPruning() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(o.Facts)), awaitsPruning)
}

func awaitsPruning(f inspect.Facts) bool {
	r := f.Recovery
	return r != nil && len(r.NewHosts) > 0 && !r.Pruned && f.DataOf == r.ID
}

// restoredOn reports whether an etcd host has taken part in a restore onto new hosts, and the addresses that it blocks.
func restoredOn(h spec.Host, f inspect.Facts) (restored bool, lost []string) {
	switch r := f.Recovery; {
	case !h.Has(spec.RoleControlPlane) && !h.Has(spec.RoleEtcd):
	case r != nil && len(r.NewHosts) > 0:
		return true, slices.Concat(f.Fence, r.Outside)
	case slices.Contains(f.SupersededIDs(), etcd.LostCluster):
		return true, f.Fence
	}
	return false, nil
}
