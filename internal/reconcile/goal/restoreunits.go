package goal

import (
	"slices"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// Cloned returns the components whose units a new host gets from another host or, in a restore, from the backup.
func (g *Goal) Cloned() (all []model.Component) {
	for v := range model.NumComponents {
		if g.Layout.Origins.Cloned(v) {
			all = append(all, v)
		}
	}
	return all
}

// ClonedUnits returns those of them that a host runs.
func (g *Goal) ClonedUnits(id model.HostID) []model.Component {
	return lists.Where(g.Cloned(), func(v model.Component) bool { return g.Host(id).Services[v] != nil })
}

// UnitBinaries are the binaries that quorate installs in the directory of a saved unit's binary, because a backup has none.
// nginx comes from the distribution.
var UnitBinaries = [model.NumComponents][]string{
	model.Etcd:              EtcdBinaries,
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
	if !file.Spec.Origins().Cloned(model.APIServer) {
		return n
	}
	for _, h := range file.ControlPlanes() {
		if more := unitBinariesOn(file, h.Name); h.CPUArch() == arch && len(more) > 0 {
			n.Binaries = lists.Set(slices.Concat(n.Binaries, more))
		}
	}
	return n
}

func unitBinariesOn(file *spec.Cluster, name string) (binaries []string) {
	for v := range model.NumComponents {
		if file.Runs(name, v) {
			binaries = append(binaries, UnitBinaries[v]...)
		}
	}
	if file.Runs(name, model.Containerd) {
		binaries = append(binaries, cniPlugins...)
	}
	return binaries
}
