package recovery

import (
	"context"
	"errors"
	"fmt"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/certs"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/run"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// Supersede records on a host that the old etcd cluster is superseded, so that its data no longer makes the host a member. The survivor
// records it last, which ends the recovery; until then, its recovery record has the same meaning.
type Supersede struct{ recovered }

func (s Supersede) About() plan.About {
	return plan.About{Kind: "supersede", Host: s.ID, Title: "record that the old etcd cluster is superseded"}
}

func (s Supersede) Need(c model.Cluster) error {
	if s.ID != s.At {
		if err := s.inPlace(c); err != nil {
			return err
		}
		if h := c.Hosts[s.ID]; runsControlPlane(&h) || precond.MayRun(&h, model.Etcd) {
			return errors.New("its old etcd or API server is still running")
		}
		return nil
	}
	if h := c.Hosts[s.At]; !h.Runs(model.Etcd) || !h.Etcd.Healthy.Is(true) {
		return errors.New("its etcd is not serving yet")
	}
	return s.othersKnow(c)
}

// inPlace is the precondition of every step after the swap.
func (s recovered) inPlace(c model.Cluster) error {
	if err := s.Reach(c); err != nil {
		return err
	}
	switch h := c.Hosts[s.At]; {
	case !h.Up():
		return plan.Unreached(c, s.At)
	case !h.Etcd.Recovery.InPlace:
		return fmt.Errorf("the new data is not in place on %s yet", s.At)
	}
	return nil
}

func (s recovered) othersKnow(c model.Cluster) error {
	if err := s.inPlace(c); err != nil {
		return err
	}
	for _, id := range parties(c) {
		if id != s.At && !s.knows(c, id) {
			return fmt.Errorf("%s has not yet recorded that its etcd cluster is superseded", id)
		}
	}
	return nil
}

func (s recovered) knows(c model.Cluster, id model.HostID) bool {
	return s.Recovery.Supersedes.Without(c.Hosts[id].Etcd.Superseded).IsEmpty()
}

func (s Supersede) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		h.Etcd.Superseded = h.Etcd.Superseded.With(s.Recovery.Supersedes.List()...)
		if s.ID != s.At {
			h.Etcd.Member, h.Etcd.Healthy = model.Is(model.NoMember), model.Is(false)
		}
	})
}

func (s Supersede) Interim(*model.Cluster) {}

func (s Supersede) Do(ctx context.Context, e remote.Env) error {
	if s.ID == s.At {
		if err := remote.RemoveEtcdGuard(ctx, e); err != nil {
			return err
		}
		if err := disarmInherited(ctx, e, s.ID); err != nil {
			return err
		}
		if err := certs.ForgetOldRootCA(ctx, e, s.ID); err != nil {
			return err
		}
		prepareProxyPods(ctx, e)
	}
	return recordSuperseded(ctx, e, s.Recovery.Supersedes.List(), s.Recovery.ID)
}

// disarmInherited disarms the alarms that came with the recovered data, because etcd stores them in its database. They name members of
// the old cluster. If the database is still too large, the next write raises NOSPACE again.
func disarmInherited(ctx context.Context, e remote.Env, survivor model.HostID) error {
	c, err := e.EtcdOn(ctx, survivor)
	if err != nil {
		return err
	}
	st, err := c.Status(ctx)
	if err != nil {
		return err
	}
	for _, a := range st.InheritedAlarms() {
		if err := c.Disarm(ctx, a); err != nil {
			return err
		}
		e.Say("%s: disarmed the %s alarm that member %x of the old etcd cluster had raised", survivor, a.Kind, a.Member)
		if a.Kind == etcd.Corrupt {
			e.Say("warning: the old members' data differed, so the recovered data may be wrong: check it, or restore an earlier snapshot")
		}
	}
	return nil
}

// StartSurvivor starts etcd as the only member of the new cluster. It uses the existing unit, or the desired configuration if etcd is a
// static pod or the host is new.
type StartSurvivor struct{ recovered }

func (s StartSurvivor) About() plan.About {
	return plan.About{Kind: "start-survivor", Host: s.ID, Title: "start etcd as the only member"}
}

func (s StartSurvivor) Need(c model.Cluster) error {
	if err := s.othersKnow(c); err != nil {
		return err
	}
	if !s.fenced(c.Hosts[s.ID].Etcd) {
		return errors.New("the hosts of the old cluster could still reach it")
	}
	if err := s.setUp(c); err != nil {
		return err
	}
	if h := c.Hosts[s.ID]; s.Want.Components[model.Etcd].Pod {
		if err := s.PodReady(h); err != nil {
			return err
		}
	}
	return s.still(c, s.At, model.Etcd)
}

func (s StartSurvivor) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		switch u, w := &h.Components[model.Etcd], s.Want.Components[model.Etcd]; {
		case u.Running.Not(""):
		case w.Pod, s.Recovery.NewHosts.Has(s.ID):
			*u = w
		case model.Same(u.Disk, w.Disk):
			u.Running = w.Running
		default:
			u.Running = model.Is(model.AsOnDisk)
		}
		h.Etcd.Data, h.Etcd.Bootstrapped, h.Etcd.Healthy, h.Etcd.Member = model.Is(true), model.Is(true), model.Is(true), model.Is(model.Voter)
	})
}

func (s StartSurvivor) Interim(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		h.Components[model.Etcd].Running, h.Etcd.Healthy = model.Is(""), model.Is(false)
	})
}

func (s StartSurvivor) Do(ctx context.Context, e remote.Env) error {
	if s.Want.Components[model.Etcd].Pod || s.Recovery.NewHosts.Has(s.ID) {
		return run.Step{Host: s.Host, Set: []model.Component{model.Etcd}}.Do(ctx, e)
	}
	_, err := remote.Sh(ctx, e, "start etcd", `systemctl unmask -q --no-reload "$1"; systemctl enable -q --no-reload "$1"; systemctl daemon-reload
systemctl reset-failed -q "$1" 2>/dev/null || true; systemctl start --no-block "$1"`, e.Goal.Layout.Service(model.Etcd))
	return err
}

// Diagnose collects the host's diagnostics for an etcd that does not come up.
func (s StartSurvivor) Diagnose(ctx context.Context, e remote.Env) string {
	return run.Step{Host: s.Host, Set: []model.Component{model.Etcd}}.Diagnose(ctx, e)
}

// LearnSuperseded copies the records of superseded etcd clusters to a host that was unreachable, or is new.
type LearnSuperseded struct {
	precond.Host
	IDs model.Set[string]
}

func (s LearnSuperseded) About() plan.About {
	return plan.About{Kind: "learn-superseded", Host: s.ID, Title: "record which etcd clusters are superseded"}
}

func (s LearnSuperseded) Need(c model.Cluster) error { return s.Reach(c) }

func (s LearnSuperseded) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Etcd.Superseded = h.Etcd.Superseded.With(s.IDs.List()...) })
}

func (s LearnSuperseded) Interim(*model.Cluster) {}

func (s LearnSuperseded) Do(ctx context.Context, e remote.Env) error {
	return recordSuperseded(ctx, e, s.IDs.List(), "")
}

// recordSuperseded records that the clusters ids are superseded. It reuses the signed records from other hosts, or signs new ones that
// name the successor by.
func recordSuperseded(ctx context.Context, e remote.Env, ids []string, by string) error {
	var known []string
	for _, id := range ids {
		s, there := e.Past[id]
		if !there && by == "" {
			return fmt.Errorf("%s: no host has a signed record of the superseded etcd cluster %s any more; apply again", e.Host.Name(), id)
		}
		if !there {
			if e.Shared == nil {
				return errNoSigner
			}
			var err error
			if s, err = etcd.SignSuperseded(e.Shared.EtcdCA, id, by, time.Now()); err != nil {
				return err
			}
		}
		known = append(known, s.Line)
	}
	_, err := remote.Sh(ctx, e, "record the superseded etcd clusters", etcd.RecordSuperseded(e.Goal.Layout.Own.Superseded), known...)
	return err
}

var errNoSigner = errors.New("superseding an etcd cluster requires a signature from the etcd CA key, and no control plane node that has " +
	"the key responds: bring one back, then run the same command again")

// SupersededRule proposes LearnSuperseded for the hosts that run etcd or have its data.
func SupersededRule(have, want model.Cluster) (out []plan.Step) {
	all := precond.SupersededIDs(have)
	if all.IsEmpty() {
		return nil
	}
	for _, id := range have.Critical() {
		w := want.Hosts[id]
		if h := have.Hosts[id]; h.Up() && h.Obstacle.Is("") && (w.Roles.Has(model.EtcdHost) || h.Etcd.Data.Is(true)) &&
			!all.Without(h.Etcd.Superseded).IsEmpty() {
			out = append(out, LearnSuperseded{precond.HostOf(want, id), all})
		}
	}
	return out
}

func (s StartSurvivor) Evidence(ctx context.Context, e remote.Env, since time.Time) remote.Evidence {
	return run.Step{Host: s.Host, Set: []model.Component{model.Etcd}}.Evidence(ctx, e, since)
}

// prepareProxyPods is prepareProxy for a recovery, and runs while no API server does. Each kube-proxy has seen the API servers stop, and
// the kubelets replace its pod if the restored data has another. A node that fails is not worth stopping the recovery for.
func prepareProxyPods(ctx context.Context, e remote.Env) {
	if !e.Goal.Layout.Origins[model.KubeProxy].Pod() {
		return
	}
	nodes := lists.Where(e.Have.IDs(), func(id model.HostID) bool {
		h := e.Have.Hosts[id]
		return h.Up() && e.On(id) != nil && h.Runs(model.Kubelet)
	})
	_ = lists.InParallel(ctx, nodes, 32, func(ctx context.Context, id model.HostID) error {
		ctx, cancel := limits.With(ctx, limits.EtcdRequest)
		defer cancel()
		if _, err := remote.Sh(ctx, remote.Env{Host: e.On(id)}, "delete kube-proxy's unused chains", run.DropUnusedChains); err != nil {
			e.Say("warning: %v", err)
		}
		return nil
	})
}
