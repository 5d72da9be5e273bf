package step_test

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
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
	t.Log(p.Text())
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
