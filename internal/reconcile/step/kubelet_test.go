package step_test

import (
	"context"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/run"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
)

// After a restore of a snapshot that is older than a node, only a restart makes its kubelet register.
func TestKubeletWithoutANodeIsRestarted(t *testing.T) {
	have := steptest.Observed(steptest.Made("cp1", "w1"))
	have.Edit("w1", func(h *model.Host) {
		h.Node.Registered, h.Node.Ready, h.Node.Configured = model.Is(false), model.Is(false), model.Is(false)
	})
	p := plan.Make(have, steptest.Want("cp1", "w1"), step.Rules())
	first := p.Stages[0].Steps[0].(run.Step)
	if first.About().Title != "restart kubelet" {
		t.Errorf("plan:\n%s", p.Text())
	}
	w1, restarted := hosttest.New("w1"), false
	w1.Handle(func(_ context.Context, _ host.Cmd, script []byte) (host.Result, error) {
		restarted = restarted || strings.Contains(string(script), "systemctl restart")
		return hosttest.Framed(script, "output", "")
	})
	_ = first.Do(t.Context(), remote.Env{Host: w1, Have: have, Goal: &goal.Goal{}}) // it then fails for lack of files to render
	if !restarted {
		t.Error("the kubelet was not restarted")
	}
}

func TestKubeletSettingsChangeNodeByNode(t *testing.T) {
	have, want := adoptedPair()
	for _, id := range have.IDs() {
		have.Edit(id, func(h *model.Host) { h.KubeletSettings.Due = model.SetOf("maxPods") })
	}
	have.Addons[goal.KubeletAddon], want.Addons[goal.KubeletAddon] = model.Valid(model.Older), model.Valid("new")
	p, stage := plan.Make(have, want, step.Rules()), map[string]int{}
	for i, st := range p.Stages {
		for _, s := range st.Steps {
			stage[string(s.About().Host)+" "+s.About().Kind] = i + 1
		}
	}
	last := 0
	for _, name := range []string{"w1 configure-kubelet", "cp1 configure-kubelet", "cp1 addon-kubelet-config", "cp1 addon-cluster"} {
		if stage[name] <= last {
			t.Fatalf("%s is missing or too early:\n%s", name, p.Text())
		}
		last = stage[name]
	}
}

func adoptedPair() (have, want model.Cluster) {
	return steptest.Adopted(steptest.MadeBy(steptest.KubeadmFixed, "cp1", "w1"), steptest.WantBy(steptest.KubeadmFixed, "cp1", "w1"))
}

func TestFailingKubeletKeepsSettingsFromOthers(t *testing.T) {
	have, want := adoptedPair()
	have.Edit("w1", func(h *model.Host) { h.KubeletSettings.Due = model.SetOf("maxPods") })
	have.Edit("cp1", func(h *model.Host) { h.KubeletSettings.Failing = true })
	text := plan.Make(have, want, step.Rules()).Text()
	if !strings.Contains(text, "no other running kubelet gets them") || strings.Contains(text, "maxPods") {
		t.Errorf("the change goes on:\n%s", text)
	}
	have.Edit("cp1", func(h *model.Host) { h.KubeletSettings.Due = model.SetOf("corrected") })
	p := plan.Make(have, want, step.Rules())
	if before, _, found := strings.Cut(p.Text(), "maxPods"); len(p.Blocked) > 0 || !found || !strings.Contains(before, "corrected") {
		t.Errorf("a corrected file does not reach that kubelet first:\n%s", p.Text())
	}
}

func TestFailingKubeletDoesNotBlockRepairs(t *testing.T) {
	have, want := adoptedPair()
	have.Edit("cp1", func(h *model.Host) { h.KubeletSettings.Due = model.SetOf("maxPods") })
	have.Edit("w1", func(h *model.Host) {
		h.KubeletSettings.Failing, h.Components[model.Kubelet].Running = true, model.Is("")
	})
	if p := plan.Make(have, want, step.Rules()); len(p.Blocked) > 0 || !strings.Contains(p.Text(), "start kubelet") {
		t.Errorf("the kubelet is not started:\n%s", p.Text())
	}
}

func TestFileIsStoredAfterTheSwitchToNFTables(t *testing.T) {
	have, want := adoptedPair()
	for _, id := range have.IDs() {
		have.Edit(id, func(h *model.Host) { h.ProxySettings = model.ProxySettings{Outdated: "changed: mode", Switches: true} })
	}
	p, stage := plan.Make(have, want, step.Rules()), map[string]int{}
	for i, st := range p.Stages {
		for _, s := range st.Steps {
			stage[s.About().Kind] = i + 1
		}
	}
	if len(p.Blocked) > 0 || stage["configure-proxy"] == 0 || stage["addon-cluster"] <= stage["configure-proxy"] {
		t.Errorf("plan:\n%s", p.Text())
	}
}

func TestHarmfulKubeletSettingBlocksThePlan(t *testing.T) {
	have, want := adoptedPair()
	have.Edit("cp1", func(h *model.Host) {
		h.KubeletSettings = model.KubeletSettings{Due: model.SetOf("--pod-manifest-path"),
			Harm: model.Problem{What: "it stops the static pods"}}
	})
	if p := plan.Make(have, want, step.Rules()); len(p.Blocked) == 0 || !strings.Contains(p.Text(), "it stops the static pods") {
		t.Errorf("the plan is not blocked:\n%s", p.Text())
	}

	have.Edit("cp1", func(h *model.Host) { h.KubeletSettings.Repairing = true })
	if p := plan.Make(have, want, step.Rules()); len(p.Blocked) > 0 || len(p.Deferred) == 0 {
		t.Errorf("during a repair, the setting is not deferred:\n%s", p.Text())
	}
}

func TestKubeletSettingsWaitForTheOtherControlPlaneNodes(t *testing.T) {
	have, want := steptest.Adopted(steptest.MadeBy(steptest.KubeadmOutside, "cp1 cp2 cp3", "w1"),
		steptest.WantBy(steptest.KubeadmOutside, "cp1 cp2 cp3", "w1"))
	have.Edit("cp2", func(h *model.Host) {
		h.Marked = model.Is(true)
		h.KubeletSettings.Due = model.SetOf("maxPods")
	})
	have.Edit("cp1", func(h *model.Host) {
		h.Ready = model.Is(false)
		h.Etcd.Healthy = model.Is(false)
		h.Components[model.Etcd].Running = model.Is("")
		h.Components[model.APIServer].Running = model.Is("")
	})

	p := plan.Make(have, want, step.Rules())
	before := have
	for _, st := range p.Stages {
		for _, s := range st.Steps {
			if s.About().Kind == "configure-kubelet" && len(before.Serving()) < 3 {
				t.Errorf("cp2 is changed while cp1 is down:\n%s", p.Text())
			}
		}
		before = st.After
	}
	if !p.Last().Hosts["cp2"].KubeletSettings.Due.IsEmpty() {
		t.Errorf("cp2 is not changed after the repair:\n%s", p.Text())
	}
}

func TestKubeletSettingsReachABrokenControlPlaneNodeFirst(t *testing.T) {
	have, want := steptest.Adopted(steptest.MadeBy(steptest.KubeadmOutside, "cp1 cp2 cp3", ""),
		steptest.WantBy(steptest.KubeadmOutside, "cp1 cp2 cp3", ""))
	for _, id := range have.IDs() {
		have.Edit(id, func(h *model.Host) { h.KubeletSettings.Due = model.SetOf("maxPods") })
	}
	have.Edit("cp2", func(h *model.Host) { h.Ready = model.Is(false) })

	steps := run.SettingsFirst(func(_, _ model.Cluster) []plan.Step { return nil })(have, want)
	if got := steps[0].About().Host; got != "cp2" {
		t.Errorf("the first is %s, which waits for cp2", got)
	}
}
