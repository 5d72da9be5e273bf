package observe

import (
	"cmp"
	"fmt"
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
func runtimeOf(o *Observation, h *goal.Host, id model.HostID, f inspect.Facts, usable []layout.Layout) string {
	own, at := h.Inputs.OwnRuntime, h.Inputs.Layout
	wants, there := at.Containerd.Endpoint(), f.Runtimes[at.Unit(model.Containerd)]
	switch {
	case !h.Node.ControlPlane && !h.Node.Worker:
		return ""
	case at.OnDocker() && at.Origins.Cloned(model.Containerd):
		return lacksDocker(h, there)
	case h.Inputs.PackagedRuntime && f.Uses == "":
		return unfitPackage(f, at, usable)
	case f.Marker == "" && !own:
		return nameOne(f, usable)
	case !own && (f.Uses != "" || there != ""):
		wants = cmp.Or(f.Uses, wants)
		return fmt.Sprintf("it uses its own container runtime, which the file no longer specifies; restore criSocket: %s%s", wants,
			orReplace(o, id, f, "with none"))
	case !own:
		return ""
	case f.Runtimes["quorate"] != "":
		return "quorate installed its container runtime, but the file says the host provides one; remove criSocket" +
			orReplace(o, id, f, "with its own runtime")
	case f.Uses != "" && f.Uses != wants:
		return fmt.Sprintf("it uses the container runtime at %s; restore criSocket: %s%s", f.Uses, f.Uses,
			orReplace(o, id, f, "with the other runtime"))
	case !strings.HasSuffix(there, ".service"): // a socket alone does not tell who runs it
		unit := at.Unit(model.Containerd)
		return fmt.Sprintf("the file says it has a container runtime (criSocket: %s), but there is no %s.service; "+
			"install %s on it, or remove criSocket", wants, unit, unit)
	}
	return ""
}

// nameOne asks the operator to choose if a new host already has container runtimes.
func nameOne(f inspect.Facts, usable []layout.Layout) string {
	var found, sockets []string
	for _, at := range usable {
		if what := f.Runtimes[at.Unit(model.Containerd)]; what != "" {
			found, sockets = append(found, what), append(sockets, at.Containerd.Endpoint())
		}
	}
	switch len(found) {
	case 0:
		return ""
	case 1:
		without := "remove it from the host"
		if crio := usable[0].WithCRIO(); crio.Containerd.Is(sockets[0]) { // an idle CRI-O does not interfere with containerd
			without = "run `systemctl disable --now " + crio.Unit(model.Containerd) + "` on it to let quorate install containerd"
		}
		return fmt.Sprintf("it has a container runtime that quorate did not install (%s); to use it as it is, set criSocket: %s for this "+
			"host in the file, or %s", found[0], sockets[0], without)
	}
	return fmt.Sprintf("it has two container runtimes that quorate did not install (%s); choose one for this host in the file with "+
		"criSocket: %s", strings.Join(found, ", "), strings.Join(sockets, " or criSocket: "))
}

// lacksDocker checks a new host of a cluster with hand-written units on Docker, which is not cloned.
func lacksDocker(h *goal.Host, unit string) string {
	if h.Services[model.Containerd] == nil || strings.HasSuffix(unit, ".service") {
		return ""
	}
	return "the cluster's kubelets use Docker, which quorate does not install; install Docker on it, with the same version, cgroup driver " +
		"and network settings as on the other nodes"
}

// unfitPackage returns why quorate cannot configure and run the containerd of a new host's distribution, or "".
func unfitPackage(f inspect.Facts, at layout.Layout, usable []layout.Layout) string {
	p, unit := f.Containerd, f.Runtimes[at.Unit(model.Containerd)]
	asItIs := "; to use containerd as it is, set criSocket: " + at.Containerd.Endpoint() + " for this host in the file, or "
	switch {
	case f.Marker != "":
		return ""
	case p.Version != "" && !release.ContainerdServesOldKubelets(p.Version):
		return fmt.Sprintf("its containerd package has version %s, which quorate cannot use with a kubelet before %s; install containerd "+
			"1.6 or 1.7 on it, such as containerd.io from Docker's repository", p.Version, release.CRIv1)
	case p.Docker:
		return "it runs Docker, which a restart of containerd would disrupt" + asItIs +
			"run `systemctl disable --now docker.socket docker` on it"
	case p.Edited:
		return "its " + at.Containerd.Config + " differs from the package's" + asItIs + "move that file away to let quorate write its own"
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
