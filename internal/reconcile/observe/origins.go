package observe

import (
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// reading interprets the facts about a host, depending on its origin.
type reading struct {
	system func(*goal.Host, inspect.Facts) model.Known[model.Installed]
	// unfit blocks the plan, and leftOut only skips the host. unready lists the problems to fix first.
	unfit, leftOut func(*goal.Goal, *Observation, model.HostID, inspect.Facts) string
	unready        func(*goal.Goal, *Observation, model.HostID, inspect.Facts) []string
	complete       func(*model.Host, *goal.Host, inspect.Facts)
}

var origins = [model.NumOrigins]reading{
	model.OwnUnits: ofOwn, model.OwnPods: ofOwn, model.FoundPods: ofFound, model.FoundUnits: ofUnits, model.Elsewhere: ofFound,
}

var ofOwn = reading{system: system, unfit: occupied, unready: unready,
	leftOut: func(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) string {
		return twin(g, o, id, f, true)
	},
	complete: func(*model.Host, *goal.Host, inspect.Facts) {},
}

// ofFound is for adopted hosts, whose existing components are expected.
var ofFound = reading{system: foundSystem, complete: foundHost,
	unfit: func(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) string {
		firm, _ := onlyWorker(g, o, id, f)
		return firm
	},
	leftOut: func(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) string {
		_, left := onlyWorker(g, o, id, f)
		return left
	},
	unready: func(*goal.Goal, *Observation, model.HostID, inspect.Facts) []string { return nil },
}

// ofUnits differs in that a worker with hand-written units cannot be promoted, and that only new nodes need a block in the hosts file.
var ofUnits = reading{complete: foundHost, unready: ofFound.unready, unfit: noControlPlane,
	leftOut: func(*goal.Goal, *Observation, model.HostID, inspect.Facts) string { return "" },
	system: func(want *goal.Host, f inspect.Facts) model.Known[model.Installed] {
		if want.System.HostsBlock == "" && f.HostsBlock != "" {
			return model.Valid(model.Unwanted)
		}
		return foundSystem(want, f)
	},
}

// takeOn is the advice for having quorate manage nodes that were joined outside it.
var takeOn = [model.NumOrigins]string{
	model.OwnUnits:  "drain @it, delete the node, reinstall the machine, and add to spec.hosts in the file:",
	model.OwnPods:   "add to spec.hosts in the file:",
	model.FoundPods: adoptAgain, model.FoundUnits: adoptAgain,
}

const adoptAgain = "run quorate adopt again, or add @names to spec.adopted.hosts and to spec.hosts:"

// originOf returns who set up a host. For a removed host, that follows from whether this file or an earlier one lists it as adopted. A
// cloned host has the origin of its original.
func (o *Observation) originOf(g *goal.Goal, id model.HostID) model.Origin {
	d, _ := o.API.Left(id)
	switch h, wanted := g.Hosts[id]; {
	case wanted:
		return h.Origin
	case g.Layout.Origins[model.Kubelet] == model.FoundUnits:
		return model.FoundUnits
	case d.Found && !o.Facts[id].Ours():
		return model.FoundPods
	}
	return o.setUpBy(g, id)
}

// SetUpBy returns who set up a host in the file, even if little of the cluster is left on it.
func (o *Observation) SetUpBy(id model.HostID) model.Origin { return o.setUpBy(o.Goal, id) }

func (o *Observation) setUpBy(g *goal.Goal, id model.HostID) model.Origin {
	if g.File.IsFound(string(id)) && !o.Facts[id].Ours() {
		return g.Layout.Origins[model.Kubelet]
	}
	return g.File.Spec.OwnOrigin()
}

func foundSystem(want *goal.Host, f inspect.Facts) model.Known[model.Installed] {
	if want.System.HostsBlock != "" {
		return settings(want, f)
	}
	return want.System.State()
}

func foundHost(h *model.Host, want *goal.Host, f inspect.Facts) {
	if h.KubeletServer = model.Is(f.Server); f.Data && f.EtcdFlags != nil { // quorate never bootstraps an adopted unit
		h.Etcd.Bootstrapped = model.Is(true)
	}
	if h.Roles != 0 {
		return
	}
	if f.Server != "" { // it was removed from the file, but still has adopted components
		h.Clean = model.Is(false)
	}
	if h.Clean.Is(true) { // the remaining runtime and packages are unmanaged
		for v := range h.Components {
			h.Components[v] = model.ComponentState{Disk: model.Is(""), Running: model.Is("")}
		}
	}
}
