package nodes

import (
	"cmp"
	"context"
	"strings"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// ReplaceMaster moves a control plane node from the master label and taint to their successors, as kubeadm upgrade does.
type ReplaceMaster struct {
	precond.Host
	due model.Master
}

func (s ReplaceMaster) About() plan.About {
	var changes []string
	if s.due&model.OnlyMasterTaint != 0 {
		changes = append(changes, "adds the taint "+kubeapi.ControlPlaneLabel)
	}
	if s.due&model.MasterLabel != 0 {
		changes = append(changes, "removes the label "+kubeapi.MasterLabel)
	}
	if s.due&model.MasterTaint != 0 {
		changes = append(changes, "removes the taint "+kubeapi.MasterLabel)
	}
	return plan.About{Kind: "node-role", Host: s.ID, Title: "update the node's labels and taints", Why: strings.Join(changes, ", "),
		ChangesObjects: true}
}

// Need waits for all API servers, so that an upgrade that fails on one of them leaves the nodes as they were.
func (s ReplaceMaster) Need(c model.Cluster) error {
	if len(c.Serving()) == 0 {
		return precond.NoAPI(c, "")
	}
	h := c.Hosts[s.ID]
	return cmp.Or(s.Reach(c), s.NoneTooOld(c, &h, s.Want.Components[model.APIServer].Version, false))
}

func (s ReplaceMaster) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Node.Master &^= s.Want.Node.Obsolete })
}

// Interim implements plan.Step. The Node changes in one request.
func (s ReplaceMaster) Interim(*model.Cluster) {}

func (s ReplaceMaster) Do(ctx context.Context, e remote.Env) error {
	c, err := e.API(ctx)
	if err != nil {
		return err
	}
	return c.ReplaceMaster(ctx, string(s.ID), s.Want.Node.Obsolete)
}

// MasterRule proposes ReplaceMaster.
func MasterRule(have *model.Host, at precond.Host, _ model.Cluster) []plan.Step {
	if due := have.Node.Master & at.Want.Node.Obsolete; due != 0 {
		return []plan.Step{ReplaceMaster{at, due}}
	}
	return nil
}
