package goal

import (
	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
)

// clusterOrigin is the part of a goal that depends on who set up the cluster.
type clusterOrigin interface {
	// layout returns the paths on the hosts.
	layout(file *spec.Cluster) layout.Layout
	// hosts returns the origins of a host that quorate sets up, an adopted one, and a member of an unmanaged etcd.
	hosts() (added, adopted, unmanaged hostOrigin)
	// finish completes the desired state once it has all hosts, and follow once they have been observed.
	finish(g *Goal)
	follow(g *Goal, have model.Cluster)
	// upgraded computes Goal.Upgraded.
	upgraded(g *Goal, seen map[model.HostID]HostTraits) bool
	// noMove implements Goal.NoMove, and beginMove notes a previous address that a host still has after its move has begun.
	noMove(g *Goal, h *Host, gone bool) string
	beginMove(g *Goal, n topology.Node, previous string)
	// needed returns the binaries and images that quorate uploads to nodes, and neededToRestore the additional binaries for a control
	// plane node that is restored from a backup.
	needed(file *spec.Cluster) artifact.Needed
	neededToRestore(file *spec.Cluster, name string) []string
	// singleImages implements SingleImages.
	singleImages(file *spec.Cluster, v artifact.Versions, set []string) (map[string]string, error)
	// configureTimer completes the settings of the maintenance timer, and unsaved lists what its backups lack.
	configureTimer(c *agent.Config)
	unsaved(h *Host) []string
}

func clusterOriginOf(of model.Origins) clusterOrigin {
	return model.ForCluster[clusterOrigin](of, createdUnits{}, createdKubeadm{}, adoptedKubeadm{}, adoptedUnits{})
}

func (g *Goal) origin() clusterOrigin { return clusterOriginOf(g.Layout.Origins) }

// hostOrigin is the part of a goal that depends on who set up a host.
type hostOrigin interface {
	// prepare runs before the host's certificates and services are rendered, and complete afterwards.
	prepare(g *Goal, h *Host, seen HostTraits)
	complete(g *Goal, h *Host, seen HostTraits)
	// route keeps the observed routes that quorate does not manage.
	route(g *Goal, h *Host, is model.Host, want *model.Host)
	// command implements Goal.Binary, and nodeFits Goal.NodeFits.
	command(at layout.Layout, binary string) string
	nodeFits(h *Host, want kubeapi.NodeSettings, is kubeapi.NodeStatus) bool
}

func (g *Goal) hostOriginOf(h *Host) hostOrigin {
	added, adopted, unmanaged := g.origin().hosts()
	return model.ForHost(h.Origin, added, adopted, unmanaged)
}

// etcdOrigin is the part of a goal that depends on who set up etcd.
type etcdOrigin interface {
	// complete runs before hostOrigin.complete, and route after hostOrigin.route.
	complete(g *Goal, h *Host, seen HostTraits)
	route(g *Goal, h *Host, is model.Host, want *model.Host, have model.Cluster)
	// needed returns the binaries that replace those of an adopted member in an upgrade.
	needed(file *spec.Cluster) []string
	// queried computes Goal.Queried.
	queried(members []topology.Node) []model.HostID
	// urls returns those of a member's URLs that its clients and peers can reach.
	urls(at layout.Etcd, address string) []string
}

func etcdOriginOf(of model.Origins) etcdOrigin {
	return model.ForEtcd[etcdOrigin](of, managedEtcd{}, etcdUnit{}, etcdBesidePods{}, unmanagedEtcd{})
}

func (g *Goal) etcdOrigin() etcdOrigin { return etcdOriginOf(g.Layout.Origins) }
