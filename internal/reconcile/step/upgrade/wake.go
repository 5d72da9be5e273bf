package upgrade

import (
	"cmp"
	"context"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/run"
)

// Wake starts a stopped kubelet at its current version. This breaks a deadlock: the new version waits for all API servers, and the local
// API server, a static pod, needs a kubelet. It also starts one that skips an intermediate version.
type Wake struct{ precond.Host }

func (s Wake) About() plan.About {
	return plan.About{Kind: "wake-kubelet", Host: s.ID, Title: "start kubelet", Why: "at its old version: the control plane is upgraded first"}
}

func (s Wake) Need(c model.Cluster) error {
	return cmp.Or(s.Reach(c), precond.ContainerdRuns(c.Hosts[s.ID]))
}

func (s Wake) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		if !h.Runs(model.Kubelet) {
			h.Components[model.Kubelet].Running, h.Via = model.Is(service.OtherBinary), s.Want.Via
		}
	})
}

func (s Wake) Interim(*model.Cluster) {}

func (s Wake) Do(ctx context.Context, e remote.Env) error {
	h, err := e.Desired(s.ID)
	if err != nil {
		return err
	}
	files, err := remote.FirstKubeletCertificate(ctx, e, h)
	if err != nil {
		return err
	}
	if err := remote.Write(ctx, e, files); err != nil {
		return err
	}
	return service.Apply(ctx, e.Host, []service.Job{{Service: *h.Services[model.Kubelet], Change: service.Restart}})
}

// Diagnose collects the host's diagnostics for a kubelet that does not come up.
func (s Wake) Diagnose(ctx context.Context, e remote.Env) string { return s.asRun().Diagnose(ctx, e) }

func (s Wake) asRun() run.Step { return run.Step{Host: s.Host, Set: []model.Component{model.Kubelet}} }

func (s Wake) Evidence(ctx context.Context, e remote.Env, since time.Time) remote.Evidence {
	return s.asRun().Evidence(ctx, e, since)
}

func WakeRule(have *model.Host, at precond.Host, c model.Cluster) []plan.Step {
	if !have.Runs(model.Kubelet) && precond.Skips(have, at.Want, model.Kubelet) {
		return []plan.Step{Wake{at}}
	}
	if have.Runs(model.Kubelet) || !have.Components[model.APIServer].Pod || !precond.ChangesMinor(have, at.Want, model.Kubelet) {
		return nil
	}
	if !precond.ChangesMinor(have, at.Want, model.APIServer) &&
		at.NoneTooOld(c, have, at.Want.Components[model.Kubelet].Version, false) == nil {
		return nil // it may start at its new version
	}
	return []plan.Step{Wake{at}}
}
