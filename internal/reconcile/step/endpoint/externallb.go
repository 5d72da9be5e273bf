package endpoint

import (
	"context"
	"fmt"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/render/addon"
)

// ReachEndpoint changes nothing. It makes the engine wait until the external load balancer routes a host to an API server, once one
// responds.
type ReachEndpoint struct{ precond.Host }

func (s ReachEndpoint) About() plan.About {
	return plan.About{Kind: "reach-endpoint", Host: s.ID, Title: "reach an API server through the endpoint",
		Why: "the load balancer is external; quorate waits until it routes to one"}
}

func (s ReachEndpoint) Need(c model.Cluster) error {
	if err := s.Reach(c); err != nil {
		return err
	}
	if len(c.Serving()) == 0 {
		return precond.NoAPI(c, " yet")
	}
	return nil
}

func (s ReachEndpoint) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.EndpointUp = s.Want.EndpointUp })
}

func (s ReachEndpoint) Interim(*model.Cluster) {}

func (s ReachEndpoint) Do(context.Context, remote.Env) error { return nil }

// Diagnose explains how the load balancer must be configured.
func (s ReachEndpoint) Diagnose(_ context.Context, e remote.Env) string {
	up := e.Have.Hosts[s.ID].EndpointUp
	got := up.Why()
	if !up.Known() {
		got = "could not be tested: " + got
	}
	return fmt.Sprintf("from %s, the endpoint %s %s\n%s", s.ID, e.Goal.Base.Endpoint(), got, e.Goal.OutsideNeeds())
}

// ReachRule proposes ReachEndpoint before a kubelet or kubeadm first uses the endpoint, and for a node that has yet to follow the
// others to the external load balancer.
func ReachRule(have *model.Host, at precond.Host, c model.Cluster) []plan.Step {
	if !at.Want.EndpointUp.Is(true) || have.EndpointUp.Is(true) {
		return nil
	}
	is, wants := have.Components[model.Kubelet], at.Want.Components[model.Kubelet]
	leaves := at.LeavesOurs(have)
	byKubelet := at.Want.Via.Or(model.Route{}).Kind == model.SharedBalancer && !model.Same(is.Running, wants.Running) && !leaves
	made, known := c.Addons[addon.AddonKubeadm]
	byKubeadm := known && made.Is(model.Installed{}) && at.Want.Roles.Has(model.ControlPlane)
	behind := (leaves || have.HasLocalLB()) && (precond.BegunLeaving(c) || !have.EndpointUp.Known())
	if !byKubelet && !byKubeadm && !behind {
		return nil
	}
	return []plan.Step{ReachEndpoint{Host: at}}
}
