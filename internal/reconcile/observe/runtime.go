package observe

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/lists"
)

// runtimeOf returns the obstacle if a host's container runtime does not match the file. An existing runtime is used as it is if the file
// says so. It never becomes managed by quorate, nor a managed one unmanaged.
func runtimeOf(o *Observation, h *goal.Host, id model.HostID, f inspect.Facts, usable []layout.Layout) model.Problem {
	own, at := h.Inputs.OwnRuntime, h.Inputs.Layout
	wants, there := at.Containerd.Endpoint(), f.Runtimes[at.Unit(model.Containerd)]
	switch {
	case !h.Node.ControlPlane && !h.Node.Worker:
		return model.Problem{}
	case at.OnDocker() && at.Origins.Cloned(model.Containerd):
		return lacksDocker(h, there)
	case h.Inputs.PackagedRuntime && f.Uses == "":
		return unfitPackage(f, at, usable)
	case f.Marker == "" && !own:
		return nameOne(f, usable)
	case !own && (f.Uses != "" || there != ""):
		wants = cmp.Or(f.Uses, wants)
		return model.Problemf("it uses its own container runtime, which the file no longer specifies").
			WithFix("restore criSocket: %s%s", wants, orReplace(o, id, f, "with none"))
	case !own:
		return model.Problem{}
	case f.Runtimes["quorate"] != "":
		return model.Problemf("quorate installed its container runtime, but the file says the host provides one").
			WithFix("remove criSocket%s", orReplace(o, id, f, "with its own runtime"))
	case f.Uses != "" && f.Uses != wants:
		return model.Problemf("it uses the container runtime at %s", f.Uses).
			WithFix("restore criSocket: %s%s", f.Uses, orReplace(o, id, f, "with the other runtime"))
	case !strings.HasSuffix(there, ".service"): // a socket alone does not tell who runs it
		unit := at.Unit(model.Containerd)
		return model.Problemf("the file says it has a container runtime (criSocket: %s), but there is no %s.service", wants, unit).
			WithFix("install %s on it, or remove criSocket", unit)
	}
	return model.Problem{}
}

// nameOne asks the operator to choose if a new host already has container runtimes.
func nameOne(f inspect.Facts, usable []layout.Layout) model.Problem {
	var found, sockets []string
	for _, at := range usable {
		if what := f.Runtimes[at.Unit(model.Containerd)]; what != "" {
			found, sockets = append(found, what), append(sockets, at.Containerd.Endpoint())
		}
	}
	switch len(found) {
	case 0:
		return model.Problem{}
	case 1:
		without := "remove it from the host"
		if crio := usable[0].WithCRIO(); crio.Containerd.Is(sockets[0]) { // an idle CRI-O does not interfere with containerd
			without = "run `systemctl disable --now " + crio.Unit(model.Containerd) + "` on it to let quorate install containerd"
		}
		return model.Problemf("it has a container runtime that quorate did not install (%s)", found[0]).
			WithFix("to use it as it is, set criSocket: %s for this host in the file, or %s", sockets[0], without)
	}
	return model.Problemf("it has two container runtimes that quorate did not install (%s)", strings.Join(found, ", ")).
		WithFix("choose one for this host in the file with criSocket: %s", strings.Join(sockets, " or criSocket: "))
}

// lacksDocker checks a new host of a cluster with hand-written units on Docker, which is not cloned.
func lacksDocker(h *goal.Host, unit string) model.Problem {
	if h.Services[model.Containerd] == nil || strings.HasSuffix(unit, ".service") {
		return model.Problem{}
	}
	return model.Problemf("the cluster's kubelets use Docker, which quorate does not install").
		WithFix("install Docker on it, with the same version, cgroup driver and network settings as on the other nodes")
}

// unfitPackage returns why quorate cannot configure and run the containerd of a new host's distribution.
func unfitPackage(f inspect.Facts, at layout.Layout, usable []layout.Layout) model.Problem {
	p, unit := f.Containerd, f.Runtimes[at.Unit(model.Containerd)]
	asItIs := "to use containerd as it is, set criSocket: " + at.Containerd.Endpoint() + " for this host in the file, or "
	switch {
	case f.Marker != "":
		return model.Problem{}
	case p.Version != "" && !release.ContainerdServesOldKubelets(p.Version):
		return model.Problemf("its containerd package has version %s, which quorate cannot use with a kubelet before %s",
			p.Version, release.CRIv1).
			WithFix("install containerd 1.6 or 1.7 on it, such as containerd.io from Docker's repository")
	case p.Docker:
		return model.Problemf("it runs Docker, which a restart of containerd would disrupt").
			WithFix("%srun `systemctl disable --now docker.socket docker` on it", asItIs)
	case p.Edited:
		return model.Problemf("its %s differs from the package's", at.Containerd.Config).
			WithFix("%smove that file away to let quorate write its own", asItIs)
	case strings.HasSuffix(unit, ".service") && path.Dir(unit) != layout.UnitDir && !slices.Contains(f.Lacks, layout.PackagedContainerd):
		usable = lists.Where(usable, func(l layout.Layout) bool { return l.CRIO }) // that unit is the package's
	}
	return nameOne(f, usable)
}

// ignoreStockContainerd counts a distribution's containerd only once it has quorate's configuration. Its package starts it with one that
// does not suit the kubelet.
func ignoreStockContainerd(h *model.Host, want *goal.Host, f inspect.Facts) {
	switch is := &h.Components[model.Containerd]; {
	case !want.Inputs.PackagedRuntime:
	case !f.Containerd.Used:
		*is = model.ComponentState{Disk: model.Is(""), Running: model.Is("")}
	case is.Running.Is(model.Unstamped):
		is.Running = model.Is("").Because("it has not restarted with quorate's configuration")
	}
}

// OnDocker returns the hosts whose kubelet uses Docker, through dockershim or cri-dockerd.
func (o *Observation) OnDocker() []model.HostID {
	return lists.Where(slices.Sorted(maps.Keys(o.Facts)), func(id model.HostID) bool {
		return o.Facts[id].Dockershim || o.Facts[id].Runtimes["cri-dockerd"] != ""
	})
}
