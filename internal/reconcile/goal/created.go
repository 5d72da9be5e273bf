package goal

import (
	"slices"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
)

// createdUnits is a cluster that quorate creates with systemd units. Every other clusterOrigin embeds it, and overrides what differs.
type createdUnits struct{}

func (createdUnits) layout(*spec.Cluster) layout.Layout { return layout.Systemd() }
func (createdUnits) hosts() (added, adopted, unmanaged hostOrigin) {
	return ownHost{}, adoptedHost{}, adoptedHost{}
}
func (createdUnits) finish(*Goal)                                     {}
func (createdUnits) follow(*Goal, model.Cluster)                      {}
func (createdUnits) upgraded(*Goal, map[model.HostID]HostTraits) bool { return false }
func (createdUnits) beginMove(*Goal, topology.Node, string)           {}
func (createdUnits) neededToRestore(*spec.Cluster, string) []string   { return nil }
func (createdUnits) configureTimer(*agent.Config)                     {}
func (createdUnits) unsaved(*Host) []string                           { return nil }

func (createdUnits) singleImages(*spec.Cluster, artifact.Versions, []string) (map[string]string, error) {
	return nil, nil
}

func (createdUnits) needed(file *spec.Cluster) artifact.Needed {
	n := artifact.Flavour(file.Spec.Kubernetes.Flavour, file.Spec.Addons.MetricsServer)
	if file.Spec.ImageRepository != "" {
		return n.WithoutImages()
	}
	return n
}

func (createdUnits) noMove(g *Goal, h *Host, gone bool) string {
	if !gone && h.Node.Etcd && slices.ContainsFunc(g.IDs(), func(id model.HostID) bool {
		return g.Hosts[id].Node.ControlPlane && !g.Hosts[id].Node.Etcd
	}) {
		return "with external etcd, quorate moves a member only once its host no longer has the previous address: remove that address"
	}
	return ""
}

// ownHost is a host on which quorate installs everything.
type ownHost struct{}

func (ownHost) prepare(*Goal, *Host, HostTraits)               {}
func (ownHost) route(*Goal, *Host, model.Host, *model.Host)    {}
func (ownHost) command(at layout.Layout, binary string) string { return at.Binary(binary) }

func (ownHost) complete(g *Goal, h *Host, seen HostTraits) {
	h.Joins, h.Images, h.interimCerts = true, g.ImageNames(h.Inputs), seen.Addresses.interim(h)
	if !h.Node.LoadBalancer {
		socket := h.Inputs.Layout.Containerd.Endpoint()
		h.System.Files = append(h.System.Files, ownFile(g.Layout.Own.Crictl, "runtime-endpoint: "+socket+"\nimage-endpoint: "+socket+"\n"))
	}
}

func (ownHost) nodeFits(h *Host, want kubeapi.NodeSettings, is kubeapi.NodeStatus) bool {
	_, labelled := is.Labels[kubeapi.ControlPlaneLabel]
	return (h.Node.PodCIDR == "" || is.PodCIDR == h.Node.PodCIDR) && (labelled || !h.Node.ControlPlane) && is.Fits(want)
}

// managedEtcd is an etcd whose members quorate or kubeadm sets up.
type managedEtcd struct{}

func (managedEtcd) complete(*Goal, *Host, HostTraits)                          {}
func (managedEtcd) route(*Goal, *Host, model.Host, *model.Host, model.Cluster) {}
func (managedEtcd) needed(*spec.Cluster) []string                              { return nil }
func (managedEtcd) queried([]topology.Node) []model.HostID                     { return nil }

func (managedEtcd) urls(at layout.Etcd, address string) []string {
	return []string{at.ClientURL(address), at.PeerURL(address)}
}
