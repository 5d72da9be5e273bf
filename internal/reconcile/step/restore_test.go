package step_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
)

// A disaster is the loss of the control plane node cp9, and a restore onto the new hosts cps.
type disaster struct {
	name, cps, workers string
	ways               steptest.Routing
	unpacked           bool // the keys were put on cp1 by hand
	external           bool // etcd runs on the new host etcd1
	units              bool // it is an adopted cluster of hand-written units
}

var disasters = []disaster{
	{name: "restore-new-1", cps: "cp1", workers: "w1", ways: steptest.Builtin},
	{name: "restore-new-3", cps: "cp1 cp2 cp3", workers: "w1"},
	{name: "restore-new-no-worker", cps: "cp1", ways: steptest.Builtin},
	{name: "restore-new-kubeadm", cps: "cp1", workers: "w1", ways: steptest.Kubeadm},
	{name: "restore-new-kubeadm-no-worker", cps: "cp1", ways: steptest.Kubeadm},
	{name: "restore-new-external-lb", cps: "cp1", workers: "w1", ways: steptest.Outside},
	{name: "restore-new-unpacked", cps: "cp1", unpacked: true},
	{name: "restore-new-external-etcd", cps: "cp1", external: true},
	{name: "restore-new-units", cps: "cp1", workers: "w1", units: true},
	{name: "restore-new-units-3", cps: "cp1 cp2 cp3", workers: "w1", units: true},
}

func (d disaster) begin() (truth, want, file model.Cluster) {
	file = steptest.WantBy(d.ways, d.cps, d.workers)
	at := model.HostID("cp1")
	if d.external {
		at = "etcd1"
		steptest.MoveEtcd(&file, "cp1", at)
	}
	truth = steptest.Fresh(file, steptest.Nothing())
	for _, id := range steptest.Hosts(d.workers).List() {
		truth.Put(id, steptest.MadeBy(d.ways, "cp9", d.workers).Hosts[id])
		truth.Edit(id, func(h *model.Host) { h.EndpointUp = model.Is(false) })
		truth.JoinedWorkers = append(truth.JoinedWorkers, id)
	}
	if d.units {
		truth, file = steptest.Handmade(truth, file)
		truth.Addons = maps.Clone(file.Addons) // as in the snapshot
	}
	if d.unpacked {
		truth.Edit("cp1", func(h *model.Host) { h.Keys, h.Clean = model.Is(model.SharedKeys), model.Is(true) })
	}
	want = file.Clone()
	all := model.SetOf(want.Critical()...)
	want.Survivor = at
	want.Recovery = model.Recovery{ID: "new", Supersedes: model.SetOf("lost"), Others: all.Without(model.SetOf(at)), NewHosts: all}
	return truth, want, file
}

// seen returns what a command observes. Only a restore has the backup's keys, and without keys no record can be verified.
func (d disaster) seen(truth, want model.Cluster) model.Cluster {
	truth = truth.Clone()
	restoring, keys := want.Survivor != "", false
	for _, h := range truth.Hosts {
		keys = keys || h.Keys.Is(model.SharedKeys)
		truth.KeysUnpacked = truth.KeysUnpacked || h.Keys.Is(model.SharedKeys) && h.Clean.Is(true)
	}
	for _, id := range truth.IDs() {
		if !restoring && !keys {
			truth.Edit(id, func(h *model.Host) { h.Etcd.Recovery = model.RecoveryState{} })
		}
	}
	c := looked(truth, want)
	if restoring {
		c.CAsCreated = model.Is(true)
	}
	return c
}

// TestRestoreOntoNewHosts kills a restore before, during and after every step, and then runs both the same restore and apply.
func TestRestoreOntoNewHosts(t *testing.T) {
	for _, d := range disasters {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			truth, want, file := d.begin()
			p := plan.Make(d.seen(truth, want), want, step.Rules())
			if !strings.Contains(d.name, "no-worker") && !d.unpacked {
				golden(t, d.name, p.Text())
			}
			for i, st := range p.Stages {
				for k, half := range cuts(truth, st) {
					if err := d.resume(half, want, file); err != nil {
						t.Fatalf("stage %d, cut %d: %v", i+1, k, err)
					}
				}
				truth = truth.Clone()
				for _, s := range st.Steps {
					s.Effect(&truth)
				}
			}
			if after := plan.Make(d.seen(truth, file), file, step.Rules()); len(p.Stages) == 0 || !after.Empty() {
				t.Errorf("after the restore\n%s\nthe plan is\n%s", p.Text(), after.Text())
			}
		})
	}
}

func (d disaster) resume(truth, want, file model.Cluster) error {
	if err := completes(plan.Make(d.seen(truth, want), want, step.Rules()), file); err != nil {
		return fmt.Errorf("the same restore: %w", err)
	}
	p := plan.Make(d.seen(truth, file), file, step.Rules())
	untouched := d.workers == "" && !d.unpacked
	for _, h := range truth.Hosts {
		untouched = untouched && h.Keys.Is(model.NoKeys) && h.Etcd.Bootstrapped.Is(false)
	}
	switch {
	case untouched: // nothing of the old cluster is on any host, so apply creates a new one with a new CA
	case truth.Hosts[want.Survivor].Etcd.Recovery.InPlace:
		if err := completes(p, file); err != nil {
			return fmt.Errorf("apply after the swap: %w", err)
		}
	case len(p.Blocked) == 0 || !strings.Contains(p.Blocked[0].Reason(), "quorate etcd restore"):
		return fmt.Errorf("apply before the swap is not refused with the advice to restore:\n%s", p.Text())
	}
	return nil
}

// completes checks that a plan finishes a restore, and takes its steps in a safe order.
func completes(p plan.Plan, file model.Cluster) error {
	before := p.Have
	for _, st := range p.Stages {
		for _, s := range st.Steps {
			if s.About().Kind == "drop-recovery" && !satisfied(st.After, file) { // the same command would start over
				return fmt.Errorf("the record is removed while it lacks %s:\n%s", missing(st.After, file), p.Text())
			}
			if why := premature(s.About(), before); why != "" {
				return fmt.Errorf("%s %s:\n%s", s.About().Key(), why, p.Text())
			}
			if err := honest(s, before); err != nil {
				return fmt.Errorf("%s: %w", s.About().Key(), err)
			}
		}
		before = st.After
	}
	end := p.Last()
	if len(p.Blocked)+len(p.Deferred) > 0 || !satisfied(end, file) || p.Risk() == plan.Outage {
		return fmt.Errorf("it lacks %q:\n%s", missing(end, file), p.Text())
	}
	return nil
}

// premature returns why a step must not run in a state, or "".
func premature(a plan.About, c model.Cluster) string {
	h, recorded, unpruned := c.Hosts[a.Host], false, false
	for _, other := range c.Hosts {
		r := other.Etcd.Recovery
		recorded, unpruned = recorded || r.Chosen.ID != "", unpruned || r.Chosen.ID != "" && !r.Pruned
	}
	controller := a.Kind == "run-kube-controller-manager" || a.Kind == "run-kube-scheduler"
	switch {
	case a.Kind == "mint":
		return "creates a new CA"
	case a.Kind == "run-etcd" && !h.Etcd.Data.Is(true) && !h.Etcd.Member.Is(model.Learner):
		return "bootstraps an empty etcd"
	case a.Kind == "restore-keys" && !(recorded && h.Etcd.Bootstrapped.Is(true)):
		return "installs keys before the restore is recorded and the host is marked"
	case unpruned && (controller || a.Kind == "settle" || a.Kind == "run-pod-network"):
		return "runs before the lost hosts are pruned"
	case controller && c.Strands("w1", c.Serving()) && !c.Hosts["w1"].EndpointUp.Is(true):
		return "starts before the worker reaches the API"
	}
	return ""
}
