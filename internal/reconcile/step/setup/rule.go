package setup

import (
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

func Rule(have *model.Host, at precond.Host, _ model.Cluster) (out []plan.Step) {
	if !have.Packages.Is(model.Set[string]{}) {
		out = append(out, Packages{at, have.Packages.Or(model.Set[string]{})})
	}
	if !model.Same(have.System, at.Want.System) {
		out = append(out, System{at, have.Origin, have.System.Why()})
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
