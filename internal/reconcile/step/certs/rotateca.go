package certs

import (
	"cmp"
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
	"quorate.dev/quorate/internal/reconcile/step/timer"
	"quorate.dev/quorate/internal/util/lists"
)

// CARotation says how far to advance the CAs, and what the operator has allowed.
type CARotation struct {
	Until model.Generations // a CA that has reached its generation here is left alone
	Back  bool              // roll back: each step returns to the previous phase
	// RestartPods evicts the pods that may not trust the new Kubernetes CA. SkipPods switches to it even if some remain.
	RestartPods, SkipPods bool
}

// Rule returns a rule for use in addition to Rules, which take each generation to the other hosts, reissue certificates and restart
// components. CAs in the same phase advance together, so that each component restarts once for all of them.
func (r CARotation) Rule(have, want model.Cluster) []plan.Step {
	id, found := lists.Find(want.Critical(), func(id model.HostID) bool { return want.Hosts[id].Roles.Has(model.ControlPlane) })
	keys := lists.Where(model.CAKeys, func(k model.Key) bool { return have.Generations[k] < r.Until[k] })
	if !found || len(keys) == 0 {
		return nil
	}
	from := slices.Min(lists.Map(keys, func(k model.Key) model.Phase { return have.Generations[k].Phase() }))
	s := RotateCAs{TakeCAs: TakeCAs{Host: precond.HostOf(want, id), to: have.Generations}, rotation: r, held: CAsSettled(have, want),
		keys: lists.Where(keys, func(k model.Key) bool { return have.Generations[k].Phase() == from })}
	for _, k := range s.keys {
		s.to[k] += model.Generation(1 + model.Ordinal(r.Back))
	}
	return []plan.Step{s}
}

// CAsSettled returns an error unless every host has the current generation of the CAs, and all its components have loaded that. Only
// consecutive generations are compatible. A worker that is down is exempt: it catches up before its kubelet can join again.
func CAsSettled(have, want model.Cluster) error {
	var notYet error
	for _, id := range have.IDs() {
		h, w := have.Hosts[id], want.At(id)
		switch {
		case h.Unlisted:
			return plan.OperatorError{Err: model.Problemf("%s is not in the file, so it would not get the new CA", id).
				WithFix("add it or remove it from the cluster")}
		case h.Etcd.Recovery.Chosen.ID != "":
			return plan.OperatorError{Err: model.Problemf("a recovery of etcd is not finished").WithFix("run quorate apply first")}
		case w.Roles == 0 || !slices.ContainsFunc(model.CAKeys, w.Trusts), h.Missed() && !want.IsCritical(id):
		case !h.Up() && want.IsCritical(id):
			return plan.OperatorError{Err: model.Problemf("%s could not be queried, and only workers may miss a rotation", id).
				WithFix("bring it back or replace it, then rotate again")}
		case !h.Up() || h.LeftOut != "":
			return plan.OperatorError{Err: model.Problemf("%s cannot be updated (%s), and may still run pods",
				id, cmp.Or(h.LeftOut, h.Reached.Why())).
				WithFix("fix that, or power it off and wait until its node is NotReady, then rotate again")}
		case notYet == nil:
			notYet = usesLatestCAs(have, id, &h, w)
		}
	}
	if notYet == nil && have.Published.OldCAs {
		return errors.New("the cluster's ConfigMaps do not have the latest CA certificates yet")
	}
	return notYet
}

func usesLatestCAs(c model.Cluster, id model.HostID, have, want *model.Host) error {
	if !model.Same(have.Keys, want.Keys) || c.LacksCAs(have) || !model.Same(have.Certs, want.Certs) {
		return fmt.Errorf("%s does not have the latest CA files and certificates yet", id)
	}
	for v := range model.NumComponents {
		if want.Components[v].Disk.Or("") != "" && !run.Fits(have, want, v) {
			return fmt.Errorf("%s on %s is not ready with its latest files yet", v, id)
		}
	}
	if have.KubeVIP.Stale {
		return fmt.Errorf("kube-vip on %s has not loaded its latest kubeconfig yet", id)
	}
	return nil
}

// RotateCAs creates the next generation of some CAs, on one control plane node.
type RotateCAs struct {
	TakeCAs
	keys     []model.Key // all in the same phase
	rotation CARotation
	held     error // why the cluster is not ready for it
}

func (s RotateCAs) phase() model.Phase { return s.to[s.keys[0]].Phase() }

// switchesPods reports whether pods will meet a certificate of a new CA after this step.
func (s RotateCAs) switchesPods() bool {
	return s.phase() == model.UseNew && s.keys[0] == model.KubernetesCA
}

func (s RotateCAs) About() plan.About {
	a := plan.About{Host: s.ID, Exclusive: "restart of the control plane"}
	switch names := CANames(s.keys); {
	case s.rotation.Back && s.phase() == model.AcceptBoth:
		a.Kind, a.Title, a.Why = "use-old-ca", "switch back to the old "+names, "certificates from both are still accepted"
	case s.rotation.Back:
		a.Kind, a.Title, a.Why = "drop-new-ca", "drop the new "+names, "the rotation is rolled back"
	case s.phase() == model.AcceptBoth:
		a.Kind, a.Title, a.Why = "add-ca", "create a new "+names, "trusted, but not used yet"
	case s.phase() == model.UseNew:
		a.Kind, a.Title, a.Why = "use-ca", "switch to the new "+names, "certificates from both are accepted"
	default:
		a.Kind, a.Title, a.Why, a.Irreversible = "drop-ca", "drop the old "+names, "only certificates from the new one are accepted", true
	}
	if s.switchesPods() {
		a.Limit = plan.CopyLimit
		if s.rotation.RestartPods {
			a.Title = "restart pods, then " + a.Title
			a.RestartsPods = true
		}
	}
	return a
}

// CANames lists CAs for a sentence.
func CANames(keys []model.Key) string {
	names := lists.Map(keys, model.Key.String)
	if last := len(names) - 1; last > 0 {
		return model.Join(names[:last], ", ") + " and " + names[last]
	}
	return model.Join(names, "")
}

func (s RotateCAs) Need(c model.Cluster) error { return cmp.Or(s.held, s.Reach(c)) }

func (s RotateCAs) Effect(c *model.Cluster) {
	for _, k := range s.keys {
		if c.Generations[k] < s.to[k] {
			c.Generations[k] = s.to[k]
			c.Published.OldCAs = c.Published.OldCAs || k != model.EtcdCA && (s.phase() == model.OneKey || s.phase() == model.AcceptBoth &&
				!s.rotation.Back)
		}
	}
	s.TakeCAs.Effect(c)
}

func (s RotateCAs) Do(ctx context.Context, e remote.Env) (err error) {
	if e.Shared == nil {
		return remote.ErrNoKeys
	}
	next := *e.Shared
	for _, k := range s.keys {
		if next.Of(k).Generation() > e.Shared.Of(k).Generation() { // it is the same CA as an earlier one
			continue
		}
		if next, err = next.AdvanceCA(k, s.to[k], e.Goal.File.Spec.PKI.CADays, time.Now()); err != nil {
			return fmt.Errorf("the %s cannot be rotated: %w", k, err)
		}
	}
	if s.switchesPods() {
		if err := s.rotation.restartPods(ctx, e); err != nil {
			return err
		}
	}
	if s.phase() == model.UseNew && s.Want.BackupTo != "" {
		if err := timer.BackUpKeys(ctx, e); err != nil {
			return fmt.Errorf("the new CA is not used yet, because backups could not be restored without it; fix the upload to %s and "+
				"rotate again: %w", s.Want.BackupTo, err)
		}
	}
	return s.put(ctx, e, next)
}
