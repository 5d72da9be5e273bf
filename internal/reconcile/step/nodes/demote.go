package nodes

import (
	"cmp"
	"errors"
	"slices"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/membership"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/run"
)

const whyDemoted = "it stays as a worker"

// servers are the components that stop before a node's etcd member is removed, in that order.
var servers = []model.Component{model.ControllerManager, model.Scheduler, model.APIServer}

// demotion proposes the steps for a host that BecomesWorker. The ordinary rules take care of what it keeps.
func demotion(h *model.Host, at precond.Host, keepKeys bool) (steps []plan.Step) {
	leaving := precond.On(at.ID, &model.Host{})
	if needsStop(h) {
		steps = append(steps, StopControlPlane{Host: at, restartsKubelet: usesOwnServer(h)})
	}
	if h.DemotionBegun && !h.Etcd.Member.Is(model.NoMember) {
		steps = append(steps, membership.RemoveMember{Host: leaving, Reason: whyDemoted, Healthy: h.Etcd.Healthy.Is(true)})
	}
	return append(steps, RemoveControlPlane{Clean{Host: leaving, Keep: keepKeys}})
}

// needsStop reports whether StopControlPlane has anything to do. A static pod may start at any moment.
func needsStop(h *model.Host) bool {
	mayRun := func(c model.Component) bool { return h.Runs(c) || h.Components[c].Pod }
	return !h.DemotionBegun || usesOwnServer(h) || slices.ContainsFunc(servers, mayRun)
}

func usesOwnServer(h *model.Host) bool { return h.Via.Is(model.Route{Kind: model.OwnServer}) }

// StopControlPlane stops the API server, controller manager and scheduler of a node that stays as a worker.
type StopControlPlane struct {
	precond.Host
	restartsKubelet bool
}

// About implements plan.Step.
func (s StopControlPlane) About() plan.About {
	disturbs := plan.Disturbance{Restarts: model.ComponentSet{model.Kubelet: s.restartsKubelet}}
	return plan.About{Kind: "begin-demotion", Host: s.ID, Title: "stop its control plane", Disturbance: disturbs,
		Why: whyDemoted + "; a kubelet or kube-proxy unit that uses the local API server restarts with the endpoint"}
}

// Need implements plan.Step.
func (s StopControlPlane) Need(c model.Cluster) error {
	h := c.At(s.ID)
	if err := (Stop{s.Host}).Need(c); err != nil {
		return err
	}
	if !slices.ContainsFunc(c.Serving(), func(id model.HostID) bool { return c.At(id).Roles.Has(model.ControlPlane) }) {
		return errors.New("no API server responds on a node that stays in the control plane")
	}
	if precond.RepointsKubelet(c, h, s.Want) {
		return errors.New("its kubelet does not use the endpoint yet")
	}
	return cmp.Or(kubeletRuns(h), s.EndpointWorks(c), s.OutsideReady(h))
}

func kubeletRuns(h *model.Host) error {
	if h.Up() && !h.Runs(model.Kubelet) {
		return errors.New("its kubelet is not running")
	}
	return nil
}

// Effect implements plan.Step.
func (s StopControlPlane) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		if !h.BecomesWorker {
			return
		}

		for _, v := range servers {
			run.End(h, v)
		}
		h.DemotionBegun = true
		h.Ready = model.Is(false)
		h.ServesName = model.Is(false)
		h.EtcdVia = model.Is(model.Route{})
		h.KubeVIP.Running = false

		if usesOwnServer(h) {
			h.Via = s.Want.Via
		}
	})
}

// Interim implements plan.Step.
func (s StopControlPlane) Interim(c *model.Cluster) { s.Effect(c) }

// RemoveControlPlane is the cleanup of a node that stays as a worker.
type RemoveControlPlane struct{ clean Clean }

// About implements plan.Step.
func (s RemoveControlPlane) About() plan.About {
	files := "destroys its cluster keys and etcd data unless --keep-keys, moves the control plane's other keys to "
	if s.clean.Keep {
		files = "moves the control plane's keys and etcd data to "
	}
	return plan.About{Kind: "demote", Host: s.clean.ID, Title: "make it a worker", Irreversible: true, ChangesObjects: true,
		Why: "removes its control plane labels and taints, and uncordons it; " + files + layout.Quorate().Kept}
}

// Need implements plan.Step.
func (s RemoveControlPlane) Need(c model.Cluster) error {
	if len(c.Serving()) == 0 {
		return precond.NoAPI(c, "")
	}
	if needsStop(c.At(s.clean.ID)) {
		return errors.New("its control plane has not been stopped yet")
	}
	return cmp.Or(s.clean.Need(c), kubeletRuns(c.At(s.clean.ID)))
}

// Effect implements plan.Step.
func (s RemoveControlPlane) Effect(c *model.Cluster) {
	c.Edit(s.clean.ID, func(h *model.Host) {
		if !h.BecomesWorker {
			return
		}

		h.BecomesWorker = false
		h.DemotionBegun = false
		h.Keys = model.Is(model.PublicKeys)
		h.Etcd.Data = model.Is(false)
		for _, v := range append([]model.Component{model.Etcd}, servers...) {
			h.Components[v] = model.ComponentState{Disk: model.Is(""), Running: model.Is("")}
		}
	})
}

// Interim implements plan.Step.
func (s RemoveControlPlane) Interim(c *model.Cluster) {
	c.Edit(s.clean.ID, func(h *model.Host) {
		run.End(h, model.Etcd)
		h.Keys = model.Is(model.PublicKeys)
	})
}
