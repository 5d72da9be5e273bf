package setup

import (
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

func Rule(have *model.Host, at precond.Host, c model.Cluster) (out []plan.Step) {
	if !have.Packages.Is(model.Set[string]{}) {
		out = append(out, Packages{at, have.Packages.Or(model.Set[string]{})})
	}
	if !model.Same(have.System, at.Want.System) {
		joins := c.Origins.Adopted() && at.Want.Roles.Node() && have.Components[model.Kubelet].Disk.Is("")
		out = append(out, System{at, have.Origin, have.System.Why(), joins})
	}
	if at.Want.Spares != "" && have.Spares != at.Want.Spares {
		out = append(out, Spares{at})
	}
	if !model.Same(have.Binaries, at.Want.Binaries) {
		why := ""
		if have.Binaries.Known() {
			why = have.Binaries.Why()
		}
		out = append(out, Binaries{at, why})
	}
	return out
}
