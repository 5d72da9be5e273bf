package recovery

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/run"
)

var controlPlane = []model.Component{model.ControllerManager, model.Scheduler, model.APIServer}

func runsControlPlane(h *model.Host) bool {
	return slices.ContainsFunc(controlPlane, func(v model.Component) bool { return precond.MayRun(h, v) })
}

// StopControlPlane stops the components on a host that write to etcd. Pods keep running.
type StopControlPlane struct{ recovered }

func (s StopControlPlane) About() plan.About {
	return plan.About{Kind: "stop-control-plane", Host: s.ID, Title: "stop the API server, controller-manager and scheduler",
		Why: "they hold state from the old etcd; pods keep running"}
}

// Need implements plan.Step. The snapshot is staged first, so that an unusable one is detected while everything is still serving.
func (s StopControlPlane) Need(c model.Cluster) error {
	if err := s.chosen(c); err != nil {
		return err
	}
	if r := c.Hosts[s.At].Etcd.Recovery; !s.Recovery.Own && !r.Staged && !r.IsBinding() {
		return errors.New("the snapshot's data is not ready yet")
	}
	return nil
}

func (s StopControlPlane) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		for _, v := range controlPlane {
			run.End(h, v)
		}
		h.Ready, h.ServesName, h.EtcdVia = model.Is(false), model.Is(false), model.Is(model.Route{})
	})
}

func (s StopControlPlane) Interim(c *model.Cluster) { s.Effect(c) }

func (s StopControlPlane) Do(ctx context.Context, e remote.Env) error {
	return remote.StopServices(ctx, e, controlPlane)
}

// StopEtcd stops a member of the cluster that a recovery supersedes.
type StopEtcd struct {
	recovered
	Save bool // save a snapshot first
}

func (s StopEtcd) About() plan.About {
	title := "stop etcd"
	if s.Save {
		title = "save a snapshot of etcd's current data, then stop etcd"
	}
	return plan.About{Kind: "stop-etcd", Host: s.ID, Title: title, Limit: plan.CopyLimit}
}

func (s StopEtcd) Need(c model.Cluster) error {
	return cmp.Or(s.chosen(c), s.still(c, "", controlPlane...))
}

func (s StopEtcd) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		run.End(h, model.Etcd)
		h.Etcd.Healthy = model.Is(false)
	})
}

func (s StopEtcd) Interim(c *model.Cluster) { s.Effect(c) }

// Do implements Action. A failed snapshot does not fail the step, because the data stays on disk.
func (s StopEtcd) Do(ctx context.Context, e remote.Env) error {
	if s.Save {
		if snap, err := etcd.SaveSnapshot(ctx, e.Host, e.Goal.Layout); err == nil {
			e.Keep("etcd data", snap.Path)
		} else {
			e.Say("%s: no snapshot was saved: %v", s.ID, err)
		}
	}
	return remote.StopServices(ctx, e, []model.Component{model.Etcd})
}
