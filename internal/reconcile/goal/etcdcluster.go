package goal

import (
	"cmp"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// EtcdCluster holds the hexadecimal ID of the etcd cluster that a host belongs to. An ID is "" if there is no such cluster, or it was
// superseded.
type EtcdCluster struct {
	Data  string // according to its data directory
	Route string // according to its route to etcd
}

// etcdCluster returns etcd's cluster ID. It prefers the ID of the data on the hosts, then the ID in their routes to etcd, and otherwise
// computes the ID of a new cluster. If hosts disagree, the first by name wins; that is a conflict, which blocks all changes anyway.
func etcdCluster(in component.Inputs, seen map[model.HostID]HostTraits) string {
	routed := ""
	for _, id := range slices.Sorted(maps.Keys(seen)) {
		of := seen[id].EtcdCluster
		if of.Data != "" {
			return of.Data
		}
		routed = cmp.Or(routed, of.Route)
	}
	if routed != "" {
		return routed
	}
	peers := lists.Map(in.EtcdMembers, func(m topology.Node) string { return in.Layout.Etcd.PeerURL(m.Address) })
	return etcd.NewClusterID(in.Cluster, peers...)
}

// EtcdURLs returns the URLs at which API servers and members should reach the members.
func (g *Goal) EtcdURLs() (all []string) {
	for _, n := range g.Base.EtcdMembers {
		all = append(all, g.Layout.Etcd.ClientURL(n.Address))
		if !g.Layout.Origins.EtcdUnmanaged() { // the peer port of an unmanaged etcd may be open only to members
			all = append(all, g.Layout.Etcd.PeerURL(n.Address))
		}
	}
	return all
}
