package observe

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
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

// OnDocker returns the hosts whose kubelet uses Docker through cri-dockerd. quorate cannot import images there.
func (o *Observation) OnDocker() []model.HostID {
	return lists.Where(slices.Sorted(maps.Keys(o.Facts)), func(id model.HostID) bool { return o.Facts[id].Runtimes["cri-dockerd"] != "" })
}
