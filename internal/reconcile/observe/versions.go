package observe

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/render/kubeadm"
)

// Versions returns the observed versions of a component on the control plane, the oldest first.
func (o *Observation) Versions(v model.Component) []string {
	out := []string{}
	if v == model.Etcd && !o.Goal.WantsVersion(v) {
		return out
	}
	for _, id := range o.Have.Critical() {
		if is := cmp.Or(o.Have.Hosts[id].Components[v].Version, o.Facts[id].Services[v].Version); release.Series(is) != "" {
			out = append(out, is)
		}
	}
	slices.SortFunc(out, release.Compare)
	return slices.Compact(out)
}

// adoptedState returns the state of an adopted component. Only its version is compared, and only if one is desired.
func adoptedState(want *service.Service, u service.State) model.ComponentState {
	is := stopped(u)
	if u.Installed {
		is.Disk = model.Is(service.AsFound)
	}
	if u.Up {
		is.Running = model.Is(service.AsFound)
	}
	switch {
	case want.Version == "":
		is.Version = ""
	case is.Version == "" && is.Disk.Not(""): // a component that reports no version is left as it is
		is.Version = want.Version
	case is.Version != "" && is.Version != want.Version && is.Running.Not(""):
		is.Running = model.Is(service.OtherBinary)
	}
	return is
}

// spares returns the version of the staged binaries, or "" unless all desired ones are present.
func spares(g *goal.Goal, want *goal.Host, brought []string) string {
	for _, f := range want.Spares {
		if !slices.Contains(brought, g.VersionLink(f.Name)) {
			return ""
		}
	}
	return g.Want.Hosts[model.HostID(want.Node.Name)].Spares
}

// reported marks a node as not configured while its Node object shows a different minor version than its kubelet.
func (v APIView) reported(id model.HostID, node model.NodeState, kubelet string) model.NodeState {
	reported := v.Nodes[id].Version
	if node.Configured.Is(true) && reported != "" && kubelet != "" && release.Minor(reported) != release.Minor(kubelet) {
		node.Configured = model.Is(false)
	}
	return node
}

// missingVersions returns the new versions that kubeadm's configuration does not have yet.
func (o *Observation) missingVersions(g *goal.Goal, cc kubeadm.Stored) (lacks []string) {
	want := g.Artifacts.Versions
	if g.Upgraded && cc.KubernetesVersion != want.Kubernetes {
		lacks = append(lacks, want.Kubernetes)
	}
	if g.EtcdChanges && cc.Etcd.External == nil && (cc.Etcd.Local == nil || service.ImageVersion(":"+cc.Etcd.Local.ImageTag) != want.Etcd) {
		lacks = append(lacks, "etcd "+want.Etcd)
	}
	return lacks
}

// rollbackNote returns a note about rollback while the control plane uses version emulation.
func (o *Observation) rollbackNote() []string {
	older, runs := o.Goal.File.Spec.Emulated(), o.Versions(model.APIServer)
	if older == "" || len(runs) > 0 && release.Minor(runs[0]) > release.Minor(older) {
		return nil
	}
	return []string{fmt.Sprintf("rollback remains possible while upgrade.emulate is set. To roll back, set kubernetes.version to %s; "+
		"to finish the upgrade, after which you cannot roll back, remove upgrade.emulate", older)}
}
