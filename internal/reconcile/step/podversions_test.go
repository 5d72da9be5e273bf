package step_test

import (
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
)

// kubeadmUpgrade is a cluster of static pods before a minor upgrade that also brings another version of etcd.
func kubeadmUpgrade(isAdopted bool, etcd string) (have, want model.Cluster) {
	want = steptest.WantBy(steptest.Kubeadm, "cp1 cp2 cp3", "w1")
	have = start(steptest.Kubeadm, "cp1 cp2 cp3", "w1", want)
	if isAdopted {
		have, want = steptest.Adopted(have, want)
	}
	upgrades(&have, want, "v1.35.2", "v1.36.3")
	versioned(&have, want, []string{"etcd", etcd, "3.6.18", "3.6.18", "3.6.18"})
	return have, want
}

func TestMinorUpgradeRestartsOnlyTheAPIServerTwice(t *testing.T) {
	for _, isAdopted := range []bool{false, true} {
		have, want := kubeadmUpgrade(isAdopted, "3.6.19")
		p := plan.Make(have, want, step.Rules())
		var restarts [model.NumComponents]int
		before := p.Have
		for _, st := range p.Stages {
			for _, s := range st.Steps {
				during := before.Clone()
				s.Interim(&during)
				for v := range model.NumComponents {
					restarts[v] += model.Ordinal(before.At("cp2").Runs(v) && !during.At("cp2").Runs(v))
				}
			}
			before = st.After
		}
		for v, n := range map[model.Component]int{model.Etcd: 1, model.APIServer: 2, model.ControllerManager: 1, model.Scheduler: 1} {
			if restarts[v] != n || !satisfied(p.Last(), want) {
				t.Errorf("%s restarts %d times, want %d:\n%s", v, restarts[v], n, p.Text())
			}
		}
	}
}

func TestEtcdChangesMinorVersionInItsOwnStep(t *testing.T) {
	have, want := kubeadmUpgrade(false, "3.7.5")
	p, own := plan.Make(have, want, step.Rules()), 0
	for _, st := range p.Stages {
		own += model.Ordinal(st.Steps[0].About().Kind == "run-etcd")
	}
	if own != 3 {
		t.Errorf("plan:\n%s", p.Text())
	}
}

// The step that upgrades an API server stops its kubelet. No other step starts that kubelet meanwhile, but the next run does if
// this one is killed, even if the manifest has the new version by then.
func TestKubeletThatTheAPIServersStepStopped(t *testing.T) {
	have, want := kubeadmUpgrade(false, "3.6.18")
	p := plan.Make(have, want, step.Rules())
	c, running := p.Stages[0].After.Clone(), p.Stages[1].Steps[0]
	if running.Interim(&c); running.About().Key() != "run-kube-apiserver@cp1" || c.At("cp1").Runs(model.Kubelet) {
		t.Fatalf("plan:\n%s", p.Text())
	}
	for _, version := range []string{"v1.35.2", "v1.36.3"} {
		c.Edit("cp1", func(h *model.Host) { h.Components[model.APIServer].Version = version })
		if next, _ := plan.Next(c, want, step.Rules(), []plan.Step{running}); len(next.Steps) > 0 {
			t.Errorf("%s: %s starts meanwhile", version, next.Steps[0].About().Key())
		}
		if next, _ := plan.Next(c, want, step.Rules(), nil); len(next.Steps) != 1 || next.Steps[0].About().Key() != "wake-kubelet@cp1" {
			t.Errorf("%s: the next run plans:\n%s", version, plan.Make(c, want, step.Rules()).Text())
		}
	}
}
