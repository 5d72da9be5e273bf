package run

import (
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

var kubelet = traits{
	group: nodeAgents,
	ready: Step.kubeletReady,
	fits: func(have, want *model.Host) bool {
		return have.Node.Registered.Is(true) || precond.StandsAlone(have, want)
	},
	wrong: func(have *model.Host) string {
		if !have.Node.Registered.Known() {
			return "not known to be registered"
		}
		return "running, but not registered"
	},
	runs: func(h, want *model.Host) {
		hasOwnRoute := want.AnyRoute && !h.Via.Is(model.Route{})
		if !hasOwnRoute && !precond.UsesExternalLB(h.Via, want.Via) {
			h.Via = want.Via
		}
		if !precond.StandsAlone(h, want) {
			h.Node.Registered = model.Is(true)
		}
	},
	stopped: func(h *model.Host) { h.Via = model.Is(model.Route{}) },
}

// unregistered reports a kubelet that runs as desired, but whose Node does not exist. A kubelet registers only when it starts,
// so after its Node was deleted, or lost in a restore, it has to be restarted.
func unregistered(have, want *model.Host, v model.Component) bool {
	return v == model.Kubelet && have.Runs(v) && model.Same(have.Components[v].Running, want.Components[v].Running) &&
		have.Node.Registered.Is(false) && !precond.StandsAlone(have, want)
}

// kubeletReady lets a kubelet that runs its own API server start before any API server responds. It may even start while images are being
// imported, since it has no pods yet.
func (s Step) kubeletReady(c model.Cluster, h model.Host) error {
	if h.Origin == model.FoundPods && h.Keys.Is(model.NoKeys) {
		return errors.New("it does not have the CA certificate yet")
	}
	if s.Want.Components[model.APIServer].Pod && s.Want.Via.Or(model.Route{}).Kind == model.OwnServer && !precond.HasPods(&h) {
		return precond.ContainerdRuns(h)
	}
	if precond.HasPods(s.Want) {
		return s.RuntimeReady(h)
	}
	return s.nodeReady(c, h)
}

// nodeReady is the precondition of the kubelet and kube-proxy.
func (s Step) nodeReady(c model.Cluster, h model.Host) error {
	if err := s.RuntimeReady(h); err != nil {
		return err
	}
	serving := c.Serving()
	if len(serving) == 0 {
		return precond.NoAPI(c, " yet")
	}
	repairs := c.Writes.Fail() && h.Node.Registered.Is(true) // the node may run the webhook that rejects the rules
	if !repairs && (!c.Addons["rbac"].Known() || c.Addons["rbac"].Is(model.Installed{})) {
		return errors.New("the RBAC rules for joining nodes are not applied yet")
	}
	route := s.Want.Via.Or(model.Route{})
	switch {
	case route.Kind == model.OwnServer:
		if !slices.Contains(serving, s.ID) {
			return errors.New("its local API server does not respond yet")
		}
	case route.Kind == model.SharedAddress:
		if !c.Reaches(s.ID, route) {
			return errors.New("no load balancer has a responding API server yet")
		}
	case route.Kind != model.LocalBalancer:
		if !route.Backends.Any(serving) {
			return fmt.Errorf("none of the API servers that it should use responds (%s)", route)
		}
		if s.LeavesOurs(&h) {
			return errors.New("the endpoint's name still resolves to a quorate load balancer there")
		}
		// The endpoint's test fails for as long as the API servers' certificates are expired. Only a restart has a step that repeats it.
		keepsRunning := model.Same(h.Components[model.Kubelet].Running, s.Want.Components[model.Kubelet].Running)
		if h.Origin.Found() && keepsRunning && !h.Node.Registered.Known() {
			return nil
		}
		return s.OutsideReady(&h)
	case !h.HasLocalLB() && h.Origin == model.FoundPods && s.Want.Components[model.Nginx].Disk.Is(service.AsFound):
		return nil // an adopted proxy may be a static pod, which the kubelet starts
	case !h.HasLocalLB():
		return errors.New("its node-local load balancer is not running yet")
	case !h.Backends.Or(model.HostSet{}).Any(serving):
		return errors.New("its node-local load balancer has no responding API server")
	}
	if route.Kind == model.LocalBalancer {
		return precond.NamesServed(c, h.Backends.Or(model.HostSet{}), serving)
	}
	return nil
}
