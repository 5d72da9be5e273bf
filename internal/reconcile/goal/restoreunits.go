package goal

import (
	"slices"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// ClonedUnits returns the components whose units a new host gets from another host or, in a restore, from the backup.
func (g *Goal) ClonedUnits(id model.HostID) (all []model.Component) {
	for v := range model.NumComponents {
		if g.Host(id).Services[v] != nil && (policyOf(g.File).clonesUnits || v == model.Etcd && !g.InstallsEtcd()) {
			all = append(all, v)
		}
	}
	return all
}

// UnitBinaries are the binaries that quorate installs in the directory of a saved unit's binary, because a backup has none.
// nginx comes from the distribution.
var UnitBinaries = [model.NumComponents][]string{
	model.Etcd:              EtcdPrograms,
	model.APIServer:         {"kube-apiserver", "kubectl"},
	model.ControllerManager: {"kube-controller-manager"},
	model.Scheduler:         {"kube-scheduler"},
	model.Containerd:        slices.Concat(runtime, []string{"ctr", "crictl"}),
	model.Kubelet:           {"kubelet"},
	model.KubeProxy:         {"kube-proxy"},
}

// NeededToRestore is like Needed, but adds the binaries that new control plane nodes would otherwise copy from existing ones.
func NeededToRestore(file *spec.Cluster, arch string) artifact.Needed {
	n := Needed(file, arch)
	for _, h := range file.Spec.Hosts {
		if !policyOf(file).clonesUnits || !h.Has(spec.RoleControlPlane) || h.CPUArch() != arch {
			continue
		}
		for v := range model.NumComponents {
			if file.Runs(h.Name, v) {
				n.Binaries = lists.Set(slices.Concat(n.Binaries, UnitBinaries[v]))
			}
		}
		if file.Runs(h.Name, model.Containerd) {
			n.Binaries = lists.Set(slices.Concat(n.Binaries, cniPlugins))
		}
	}
	return n
}
