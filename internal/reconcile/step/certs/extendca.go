package certs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/run"
	"quorate.dev/quorate/internal/util/lists"
)

// CAExtension says which CAs get a new expiry date. It must include every CA that has expired.
type CAExtension struct {
	CAs   []model.Key
	From  model.Generations // as observed before the extension
	Until time.Time
	// EtcdExpired means that etcd's CA is among them, and has expired.
	EtcdExpired bool
}

// Rule returns a rule for use in addition to Rules, which take the new certificates to the other hosts and restart components. Old and
// new certificates are compatible, so any host may miss it.
func (x CAExtension) Rule(have, want model.Cluster) []plan.Step {
	id, found := precond.Anyone(have, func(h model.Host) bool { return h.Roles.Has(model.ControlPlane) && precond.HoldsKeys(h) })
	if !found || !slices.ContainsFunc(x.CAs, func(k model.Key) bool { return have.Generations[k] == x.From[k] }) {
		return nil
	}
	s := ExtendCAs{TakeCAs{Host: precond.HostOf(want, id), to: have.Generations}, x}
	for _, k := range x.CAs {
		s.to[k] = x.From[k].Extended()
	}
	return []plan.Step{s}
}

// ExtendCAs signs CA certificates again with a later expiry date, on one control plane node.
type ExtendCAs struct {
	TakeCAs
	extension CAExtension
}

func (s ExtendCAs) About() plan.About {
	return plan.About{Kind: "extend-ca", Host: s.ID, ExtendsCA: true, Exclusive: "restart of the control plane",
		Title: "extend the " + CANames(s.extension.CAs) + " until " + s.extension.Until.UTC().Format(time.DateOnly),
		Why:   "with the same key, so existing certificates stay valid"}
}

func (s ExtendCAs) Effect(c *model.Cluster) {
	for _, k := range s.extension.CAs {
		if c.Generations[k] < s.to[k] {
			c.Generations[k], c.Published.OldCAs = s.to[k], c.Published.OldCAs || k != model.EtcdCA
			c.ExpiredCA = model.ExpiredCA{StillLoaded: s.extension.EtcdExpired || c.ExpiredCA.StillLoaded}
		}
	}
	s.TakeCAs.Effect(c)
}

func (s ExtendCAs) Do(ctx context.Context, e remote.Env) error {
	x := s.extension
	if e.Shared == nil || slices.ContainsFunc(x.CAs, func(k model.Key) bool { return e.Shared.Generations()[k] != x.From[k] }) {
		return errors.New("the cluster's keys have changed in the meantime")
	}
	next, err := e.Shared.ExtendCAs(x.CAs, x.Until)
	if err != nil {
		return fmt.Errorf("the %s cannot be extended: %w", CANames(x.CAs), err)
	}
	return s.put(ctx, e, next)
}

func ExpiredRule(have *model.Host, at precond.Host, c model.Cluster) []plan.Step {
	if !precond.LockedOut(c, have) {
		return nil
	}
	return []plan.Step{StopLockedOut{at}}
}

// StopLockedOut ends a host's etcd member and API server. Static pods start again at once, with a restarted kubelet.
type StopLockedOut struct{ precond.Host }

func (s StopLockedOut) About() plan.About {
	return plan.About{Kind: "stop-expired", Host: s.ID, Title: "stop what has loaded etcd's expired CA",
		Why: "it accepts no new connections, so all etcd members and API servers restart together"}
}

func (s StopLockedOut) Need(c model.Cluster) error {
	if err := s.Reach(c); err != nil {
		return err
	}
	h := c.At(s.ID)
	if c.LacksCAs(h) {
		return precond.ErrOldCAs
	}
	if !model.Same(h.Certs, s.Want.Certs) {
		return errors.New("its certificates have not been issued yet")
	}
	return nil
}

func (s StopLockedOut) stale(h *model.Host) []model.Component {
	return lists.Where(precond.EtcdClients, func(v model.Component) bool { return h.Components[v].HasOlderKeys() })
}

func (s StopLockedOut) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		for _, v := range s.stale(h) {
			if k := &h.Components[model.Kubelet]; h.Components[v].Pod && k.HasOlderKeys() {
				k.Running = s.Want.Components[model.Kubelet].Running
			}
			run.Pause(h, v)
		}
	})
}

func (s StopLockedOut) Interim(c *model.Cluster) { s.Effect(c) }

func (s StopLockedOut) Do(ctx context.Context, e remote.Env) error {
	at, have := e.Goal.LayoutOn(s.ID), e.Have.At(s.ID)
	var pods []string
	for _, v := range slices.Backward(s.stale(have)) {
		if have.Components[v].Pod {
			pods = append(pods, at.Unit(v))
		} else if _, err := remote.ShDetached(ctx, e, "stop "+v.String(), "stop-expired", stopUnitScript, at.Service(v)); err != nil {
			return err
		}
	}
	if len(pods) == 0 {
		return nil
	}
	_, err := remote.ShDetached(ctx, e, "stop the static pods", "static-pods", at.Script(remote.StopPodsScript), pods...)
	return err
}

// stopUnitScript does not wait long for a graceful exit, which may need etcd.
const stopUnitScript = `timeout 10 systemctl stop "$1" || { systemctl kill -s KILL "$1" || true; systemctl stop "$1"; }`
