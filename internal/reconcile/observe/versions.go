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

// Versions are those that the control plane was seen to have of a component, the oldest first.
func (o *Observation) Versions(v model.Component) []string {
	out := []string{}
	if v == model.Etcd && o.Goal.File.Spec.LeavesEtcd() {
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

// adoptedState is the state of a component that others have installed. Only its version is compared, if one is wanted.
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
	case is.Version == "" && is.Disk.Not(""): // what does not tell is left as it is
		is.Version = want.Version
	case is.Version != "" && is.Version != want.Version && is.Running.Not(""):
		is.Running = model.Is(service.OtherBinary)
	}
	return is
}

// spares is the version of the programs that lie ready, if all that are wanted do.
func spares(g *goal.Goal, want *goal.Host, brought []string) string {
	for _, f := range want.Spares {
		if !slices.Contains(brought, g.VersionLink(f.Name)) {
			return ""
		}
	}
	return g.Want.Hosts[model.HostID(want.Node.Name)].Spares
}

// reported: a node is not as wanted while what the API server has of it is by the kubelet of the minor before.
func (v APIView) reported(id model.HostID, node model.NodeState, kubelet string) model.NodeState {
	if said := v.Nodes[id].Version; node.Configured.Is(true) && said != "" && kubelet != "" && release.Minor(said) != release.Minor(kubelet) {
		node.Configured = model.Is(false)
	}
	return node
}

// unentered are the versions that change, and that kubeadm's configuration does not have yet.
func (o *Observation) unentered(g *goal.Goal, cc kubeadm.Stored) (lacks []string) {
	want := g.Artifacts.Versions
	if g.Upgraded && cc.KubernetesVersion != want.Kubernetes {
		lacks = append(lacks, want.Kubernetes)
	}
	if g.EtcdChanges && cc.Etcd.External == nil && (cc.Etcd.Local == nil || service.ImageVersion(":"+cc.Etcd.Local.ImageTag) != want.Etcd) {
		lacks = append(lacks, "etcd "+want.Etcd)
	}
	return lacks
}

// wayBack says until when it is open, where the control plane is to emulate and is not past that.
func (o *Observation) wayBack() []string {
	older, runs := o.Goal.File.Spec.Emulated(), o.Versions(model.APIServer)
	if older == "" || len(runs) > 0 && release.Minor(runs[0]) > release.Minor(older) {
		return nil
	}
	return []string{fmt.Sprintf("rollback remains possible while upgrade.emulate is set. To roll back, set kubernetes.version to %s; "+
		"to finish the upgrade, after which you cannot roll back, remove upgrade.emulate", older)}
}
