package membership

import (
	"cmp"
	"context"
	_ "embed"
	"errors"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/run"
)

// SetAside stops etcd on a host that is not a member, and moves its old data to the backups. A local API server that does not count as
// ready may be serving that data, so it is stopped too, and starts with empty caches once the host has joined.
type SetAside struct{ precond.Host }

func (s SetAside) About() plan.About {
	return plan.About{Kind: "set-aside", Host: s.ID, Title: "move old etcd data aside",
		Why: "it belongs to a removed member; backed up under " + layout.Quorate().Kept}
}

func (s SetAside) Need(c model.Cluster) error {
	if err := cmp.Or(s.Reach(c), s.MarkedFirst(c)); err != nil {
		return err
	}
	if !c.Hosts[s.ID].Etcd.Member.Is(model.NoMember) || !c.Quorum("") {
		return errors.New("etcd has not confirmed that it is no longer a member")
	}
	return precond.KnowsSuperseded(s.Host, c)
}

func (s SetAside) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		if !h.Etcd.Data.Is(false) {
			h.Components[model.Etcd].Running = model.Is("") // clear the reason for its failure along with its data
		}
		h.Etcd.Data, h.Etcd.Bootstrapped, h.Etcd.Healthy, h.Etcd.DataLost = model.Is(false), model.Is(true), model.Is(false), false
		h.Etcd.Damaged = false
		stopStale(h)
	})
}

func (s SetAside) Interim(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		h.Etcd.Data, h.Etcd.Bootstrapped = model.Unknown[bool]("being moved"), model.Is(true)
		stopStale(h)
	})
}

//go:embed setaside.sh
var setAsideScript string

func (s SetAside) Do(ctx context.Context, e remote.Env) error {
	if err := forbidBootstrap(ctx, e); err != nil {
		return err
	}

	at := e.Goal.Layout
	services := []string{at.Unit(model.Etcd)}
	for _, v := range StaleComponents(e.Have.Hosts[s.ID]) {
		services = append(services, at.Unit(v))
	}
	kept, err := remote.ShDetached(ctx, e, "move old etcd data aside", "set-aside", service.Script(at, setAsideScript), services...)
	if err != nil {
		return remote.WithStderr(err)
	}
	e.Keep("etcd data", kept)
	return nil
}

// forbidBootstrap keeps hand-written units that are about to lose their data from forming an empty cluster after a reboot.
func forbidBootstrap(ctx context.Context, e remote.Env) error {
	have := e.Have.Hosts[e.ID()]
	if !e.Have.Origins.Cloned(model.Kubelet) || !have.Roles.Has(model.EtcdHost) || have.Components[model.Etcd].Disk.Is("") {
		return nil
	}

	u, err := remote.ReadUnit(ctx, e.Host, e.Goal.Layout.Service(model.Etcd), model.Etcd)
	if err != nil {
		return err
	}
	to, err := u.Set("initial-cluster-state", "existing")
	if err != nil {
		return err
	}
	return remote.Write(ctx, e, u.Edited(to, false))
}

// StaleComponents returns the services that SetAside stops besides etcd.
func StaleComponents(h model.Host) []model.Component {
	if h.Ready.Is(true) || !h.Runs(model.APIServer) && !h.Components[model.APIServer].Pod { // a static pod may start at any moment
		return nil
	}
	return []model.Component{model.APIServer, model.ControllerManager, model.Scheduler}
}

func stopStale(h *model.Host) {
	services := StaleComponents(*h)
	for _, v := range append(services, model.Etcd) {
		run.End(h, v)
	}
	if len(services) > 0 {
		h.Ready, h.ServesName, h.EtcdVia = model.Is(false), model.Is(false), model.Is(model.Route{})
	}
}
