package certs

import (
	"cmp"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
)

// CreateRule proposes creating the keys on the first usable control plane node.
func CreateRule(have, want model.Cluster) []plan.Step {
	if have.CAsCreated.Is(true) {
		return nil
	}
	planes := lists.Where(want.Critical(), func(id model.HostID) bool { return want.Hosts[id].Roles.Has(model.ControlPlane) })
	if len(planes) == 0 {
		return nil
	}
	usable, _ := lists.Find(planes, func(id model.HostID) bool { return CreateCAs{precond.HostOf(want, id)}.Need(have) == nil })
	return []plan.Step{CreateCAs{precond.HostOf(want, cmp.Or(usable, planes[0]))}}
}

func Rule(have *model.Host, at precond.Host, c model.Cluster) (out []plan.Step) {
	if c.CAsCreated.Is(true) && !model.Same(have.Keys, at.Want.Keys) && !have.BecomesWorker {
		out = append(out, CopyKeys{at, precond.LostKeys(have.Keys)})
	}
	if c.LacksCAs(have) {
		out = append(out, takeCAs(have, at, c))
	}
	exclusive := ""
	if c.Origins.Cloned(model.Kubelet) { // hand-written controllers and kubelets restart for new certificates
		exclusive = "restart of the control plane"
	}
	if !model.Same(have.Certs, at.Want.Certs) {
		out = append(out, Issue{at, have.Certs.Why(), exclusive, have.RenewalRestarts})
	} else if precond.ShowsOther(have) {
		out = append(out, Issue{at, "its API server presents an older one", exclusive, have.RenewalRestarts})
	}
	return out
}
