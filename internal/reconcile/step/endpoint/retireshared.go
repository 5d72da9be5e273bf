package endpoint

import (
	"context"
	_ "embed"
	"errors"
	"fmt"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/run"
)

// RetireShared takes a host's HAProxy and Keepalived out of service, once no node reaches the API through the virtual IP. Both keep
// running while they have open connections, for at most an hour.
type RetireShared struct{ precond.Host }

var sharedParts = []model.Component{model.HAProxy, model.Keepalived}

func (s RetireShared) About() plan.About {
	return plan.About{Kind: "retire-haproxy", Host: s.ID, Title: "retire HAProxy and Keepalived",
		Why: "the load balancer kind has changed; open connections get up to an hour to finish"}
}

func (s RetireShared) Need(c model.Cluster) error {
	if err := s.Reach(c); err != nil {
		return err
	}
	if h := c.Hosts[s.ID]; precond.WantsLocalLB(s.Want) && !run.Fits(&h, s.Want, model.Balancer) {
		return errors.New("quorate-lb has not taken over yet")
	}
	return precond.VIPUnused(c)
}

func (s RetireShared) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		for _, v := range sharedParts {
			h.Components[v] = model.ComponentState{Disk: model.Is(""), Running: model.Is("")}
		}
		if h.Backends = s.Want.Backends; !precond.WantsLocalLB(s.Want) {
			h.VIPHeld = model.Is(false)
		}
	})
}

func (s RetireShared) Interim(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		for _, v := range sharedParts {
			h.Components[v] = model.ComponentState{Disk: model.Unknown[string]("being removed"), Running: model.Is("")}
		}
		if !h.HasLocalLB() {
			h.Backends = model.Is(model.HostSet{})
		}
	})
}

//go:embed retireshared.sh
var retireSharedScript string

// Do implements Action. Without their unit files, systemd restarts neither. A transient unit waits for the last connection, so that it
// outlives quorate; it gives up if they are installed again. If quorate-lb has taken over the address and the port, HAProxy drains its
// connections by itself.
func (s RetireShared) Do(ctx context.Context, e remote.Env) error {
	at, succeeded := e.Goal.Layout, ""
	if precond.WantsLocalLB(s.Want) {
		succeeded = "yes"
	}
	_, err := remote.ShDetached(ctx, e, "stop HAProxy and keepalived", "retire", retireSharedScript,
		at.Service(model.HAProxy), at.Service(model.Keepalived), at.UnitPath(model.HAProxy), at.UnitPath(model.Keepalived),
		fmt.Sprint(e.Goal.File.EndpointPort()), succeeded)
	return err
}

// RetireSharedRule proposes RetireShared for a host on which the file no longer specifies HAProxy.
func RetireSharedRule(have *model.Host, at precond.Host, _ model.Cluster) (out []plan.Step) {
	for _, v := range sharedParts {
		if u := have.Components[v]; at.Want.Components[v].Disk.Or("") == "" && (u.Disk.Not("") || u.Running.Not("")) {
			return []plan.Step{RetireShared{at}}
		}
	}
	return nil
}
