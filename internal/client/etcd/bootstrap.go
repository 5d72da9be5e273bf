package etcd

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
)

// State is --initial-cluster-state.
type State string

// The values of --initial-cluster-state. New is only for the first start of the founding members. If it stayed on disk, a single
// member that lost its data would silently start as an empty cluster; with Existing it refuses to start.
const (
	New      State = "new"
	Existing State = "existing"
)

// InitialCluster returns --initial-cluster for these members.
func InitialCluster(at layout.Etcd, members []topology.Node) string {
	urls := lists.Map(members, func(m topology.Node) string { return m.Name + "=" + at.PeerURL(m.Address) })
	slices.Sort(urls)
	return strings.Join(urls, ",")
}

// BootstrapFile tells a member without data which cluster to join. It is removed once the member is ready, and by a reboot.
func BootstrapFile(at layout.Etcd, state State, members []topology.Node) host.File {
	return host.File{Path: at.Bootstrap, Mode: 0o644, Content: []byte("ETCD_INITIAL_CLUSTER=" + InitialCluster(at, members) +
		"\nETCD_INITIAL_CLUSTER_STATE=" + string(state) + "\n")}
}
