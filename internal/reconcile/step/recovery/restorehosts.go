package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/certs"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/run"
	"quorate.dev/quorate/internal/reconcile/step/setup"
)

// setUpNewHosts proposes what the new hosts of a restore need before etcd can start. Apart from the marker files and the first
// copy of the keys, these are the steps that set up any host.
func setUpNewHosts(have, want model.Cluster, s recovered) (out []plan.Step) {
	for _, id := range s.Recovery.NewHosts.List() {
		h, at := have.Hosts[id], precond.HostOf(want, id)
		if !h.Up() || at.Want.Roles == 0 {
			continue
		}
		out = append(out, MarkRestoring{at})
		if s.chosen(have) != nil {
			continue
		}
		out = append(out, setup.Rule(&h, at, have)...)
		if !model.Same(h.Keys, at.Want.Keys) {
			out = append(out, RestoreKeys{recovered{at, s.Recovery, s.At}})
		} else {
			out = append(out, certs.Rule(&h, at, have)...)
		}
		if id == s.At && at.Want.Components[model.Etcd].Pod {
			out = append(out, runsPods(have, at)...)
		}
	}
	return out
}

// runsPods proposes what a host needs to run static pods.
func runsPods(have model.Cluster, at precond.Host) (out []plan.Step) {
	h := have.Hosts[at.ID]
	if !model.Same(h.Images, at.Want.Images) {
		out = append(out, setup.Images{Host: at})
	}
	for _, v := range []model.Component{model.Containerd, model.Kubelet} {
		if at.Want.Components[v].Disk.Not("") && !run.Fits(&h, at.Want, v) {
			out = append(out, run.New(at, have, &h, []model.Component{v}))
		}
	}
	return out
}

// allMarked is the precondition of recording a restore: every new host that responds has its marker files.
func (s recovered) allMarked(c model.Cluster) error {
	for _, id := range s.Recovery.NewHosts.List() {
		if h := c.Hosts[id]; h.Up() && h.Roles != 0 && !h.Etcd.Bootstrapped.Is(true) {
			return fmt.Errorf("%s is not marked as part of an existing cluster yet", id)
		}
	}
	return nil
}

// setUp is the precondition of restoring data onto new hosts. Once it holds, the backup's keys are no longer needed, so apply can
// finish a restore that is interrupted after the swap.
func (s recovered) setUp(c model.Cluster) error {
	if s.Recovery.NewHosts.IsEmpty() {
		return nil
	}
	if _, ok := precond.Anyone(c, precond.HoldsKeys); !ok {
		return errors.New("no control plane node has the cluster's keys yet")
	}
	for _, id := range s.Recovery.NewHosts.List() { // their configuration files come with the system settings
		if h := c.Hosts[id]; h.Up() && h.Roles.Has(model.ControlPlane) && h.System.Or(model.Installed{}).Digest == "" {
			return fmt.Errorf("the system settings of %s are not applied yet", id)
		} else if h.Up() && h.Roles.Has(model.ControlPlane) && h.Origin == model.FoundPods && !precond.HoldsKeys(h) { // or with the keys
			return fmt.Errorf("%s does not have the cluster's keys yet", id)
		}
	}
	if !s.Recovery.NewHosts.Has(s.ID) {
		return nil
	}
	if h := c.Hosts[s.ID]; !model.Same(h.Keys, s.Want.Keys) || !model.Same(h.Certs, s.Want.Certs) {
		return errors.New("its certificates have not been issued yet")
	}
	return s.Prepared(c)
}

// MarkRestoring is the first change of a restore onto new hosts. A host with the cluster's keys but no marker file could be mistaken for
// one whose creation was interrupted, and would bootstrap an empty etcd that the surviving kubelets trust.
type MarkRestoring struct{ precond.Host }

func (s MarkRestoring) About() plan.About {
	return plan.About{Kind: "mark-restoring", Host: s.ID, Title: "mark as part of an existing cluster",
		Why: "so that it never bootstraps an empty etcd"}
}

func (s MarkRestoring) Need(c model.Cluster) error { return s.Reach(c) }

func (s MarkRestoring) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		h.Etcd.Bootstrapped, h.Clean = model.Is(true), model.Is(false)
		if h.Marked.Known() {
			setup.SetMarked(h)
		}
	})
}

// Interim implements plan.Step. Of the two files, the one that forbids a bootstrap is written first.
func (s MarkRestoring) Interim(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Etcd.Bootstrapped = model.Is(true) })
}

// Do implements Action. The cluster's marker file lets quorate reset undo an abandoned restore.
func (s MarkRestoring) Do(ctx context.Context, e remote.Env) error {
	own := e.Goal.Layout.Own
	return remote.Write(ctx, e, []host.File{{Path: own.Bootstrapped, Mode: 0o644}, {Path: own.Marker, Content: []byte(e.Goal.Want.Name + "\n"),
		Mode: 0o644}})
}

// RestoreKeys is CopyKeys for the new hosts of a restore. Its source is the backup (goal.Backup) while no host has the keys.
type RestoreKeys struct{ recovered }

func (s RestoreKeys) About() plan.About {
	about := certs.CopyKeys{Host: s.Host}.About()
	about.Kind = "restore-keys"
	return about
}

func (s RestoreKeys) Need(c model.Cluster) error {
	if c.Hosts[s.ID].Keys.Is(model.OtherKeys) {
		return certs.CopyKeys{Host: s.Host}.Need(c)
	}
	if !c.Hosts[s.ID].Etcd.Bootstrapped.Is(true) {
		return errors.New("it is not marked as part of an existing cluster yet")
	}
	return cmp.Or(s.chosen(c), precond.CanJoin(s.Host, c))
}

func (s RestoreKeys) Effect(c *model.Cluster) {
	c.CAsCreated = model.Is(true)
	certs.CopyKeys{Host: s.Host}.Effect(c)
}

func (s RestoreKeys) Interim(c *model.Cluster) { certs.CopyKeys{Host: s.Host}.Interim(c) }

func (s RestoreKeys) Do(ctx context.Context, e remote.Env) error {
	return certs.CopyKeys{Host: s.Host}.Do(ctx, e)
}
