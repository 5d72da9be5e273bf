package step

import (
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// canJoin blocks a plan with a new node whose certificates cannot be issued.
func canJoin(o on, c model.Cluster) error {
	h := c.Hosts[o.ID]
	newNode := o.Want.Roles.Node() && h.Components[model.Kubelet].Disk.Is("")
	newControlPlane := o.Want.Roles.Has(model.ControlPlane) && h.Components[model.APIServer].Disk.Is("")
	if missing := c.MissingKeys; newNode && missing.CA || newControlPlane && missing.Why != "" {
		return precond.Operator("it needs new certificates to join, but " + missing.Why)
	}
	return nil
}

// canIssue defers the certificates of a node while the CA key is missing; the rest of the plan proceeds.
func canIssue(o on, c model.Cluster) error {
	if why := c.ExpiredCA.Why; why != "" && o.Want.Roles.Has(model.ControlPlane) {
		return precond.Operator("its certificates cannot be issued: " + why)
	}
	if err := canJoin(o, c); err != nil || !c.MissingKeys.CA || !o.Want.Roles.Node() && !o.Want.Roles.Has(model.ControlPlane) {
		return err
	}
	return plan.CauseError{Host: o.ID, What: "its certificates cannot be issued: " + c.MissingKeys.Why}
}
