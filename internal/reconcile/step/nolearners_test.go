package step_test

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
)

// After a restore, the members of etcd 3.3 rejoin as voters, and an interruption before one has started does not strand the cluster.
func TestRestoreWithoutLearners(t *testing.T) {
	truth, want, file := comeback{cps: "cp1 cp2 cp3", adopted: true}.begin()
	truth.NoLearners = true
	p := plan.Make(looked(truth, want), want, step.Rules())
	text := p.Text()
	if !satisfied(p.Last(), want) || strings.Contains(text, "etcd learner") || strings.Count(text, "add as etcd voter") != 2 {
		t.Fatal(text)
	}
	for i, st := range p.Stages {
		if st.Steps[0].About().Kind != "add-voter" {
			continue
		}
		if observed(st.After).QuorumLost() {
			t.Errorf("after stage %d, quorum counts as lost", i+1)
		}
		if err := (cut{truth: st.After, want: want, file: file, allowed: plan.Outage}).goOn(); err != nil {
			t.Errorf("after stage %d: %v", i+1, err)
		}
	}
}

// With etcd 3.4.3, the second member joins as a voter, which is an outage, and the third as a learner.
func TestGrowWithoutAFirstLearner(t *testing.T) {
	want := steptest.WantBy(steptest.KubeadmOutside, "cp1 cp2 cp3", "w1")
	truth, want := steptest.Adopted(start(steptest.KubeadmOutside, "cp1", "w1", want), want)
	truth.NoFirstLearner = true
	p := plan.Make(observed(truth), want, step.Rules())
	text := p.Text()
	if !satisfied(p.Last(), want) || strings.Count(text, "add as etcd voter") != 1 || strings.Count(text, "add as etcd learner") != 1 {
		t.Fatal(text)
	}
	for _, st := range p.Stages {
		if st.Steps[0].About().Kind != "add-voter" {
			continue
		}
		next := plan.Make(observed(st.After), want, step.Rules())
		if st.Risk != plan.Outage || len(next.Stages) == 0 || !next.Stages[0].After.Hosts[st.Steps[0].About().Host].Etcd.Healthy.Is(true) {
			t.Errorf("the risk is %v, and the member must start next:\n%s", st.Risk, next.Text())
		}
	}
}
