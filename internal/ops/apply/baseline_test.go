package apply

import (
	"context"
	"errors"
	"testing"

	"quorate.dev/quorate/internal/check/baseline"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/addons"
	"quorate.dev/quorate/internal/reconcile/step/certs"
	"quorate.dev/quorate/internal/reconcile/step/membership"
	"quorate.dev/quorate/internal/reconcile/step/nodes"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/run"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/render/addon"
)

// removal is a change that removes cp4, cp5, w3 and w4.
func removal(t *testing.T) *Change {
	want := steptest.Want("cp1 cp2 cp3", "w1 w2")
	ob := &observe.Observation{Goal: &goal.Goal{Want: want}, Shared: new(pkitest.Keys(t)), Facts: map[model.HostID]inspect.Facts{},
		Have: steptest.Fresh(want, steptest.Made("cp1 cp2 cp3 cp4 cp5", "w1 w2 w3 w4"))}
	for _, id := range ob.Have.IDs() {
		ob.Facts[id] = inspect.Facts{Marker: "t"}
	}
	return &Change{Seen: ob, purpose: Applying}
}

func TestStepsThatWaitForAPostponedBaseline(t *testing.T) {
	on := func(id model.HostID) precond.Host { return precond.On(id, &model.Host{}) }
	restart := func(id model.HostID) plan.Step { return run.ConfigureKubelet{Host: on(id)} }

	for name, tc := range map[string]struct {
		changed, down model.HostID
		step          plan.Step
		waits         bool
	}{
		"the correction":                     {changed: "w1", step: restart("w1")},
		"a further host":                     {changed: "w1", step: restart("w2"), waits: true},
		"the control plane needs repair":     {changed: "cp1", down: "cp3", step: restart("cp2")},
		"a worker after one that is lost":    {changed: "w1", down: "w1", step: restart("w2"), waits: true},
		"the control plane after that":       {changed: "w1", down: "w1", step: restart("cp1")},
		"the cleanup of the removed host":    {changed: "w3", step: nodes.Clean{Host: on("w3")}, waits: true},
		"a restart that may make room":       {changed: "w3", step: restart("w1")},
		"the drain of another removed host":  {changed: "w3", step: nodes.Drain{Host: on("w4")}, waits: true},
		"a step that disrupts nothing there": {changed: "w1", step: nodes.ConfigureNode{Host: on("w2")}},
	} {
		c := removal(t)
		if tc.down != "" {
			c.Seen.Have.Edit(tc.down, func(h *model.Host) { h.Reached = model.Is(false) })
		}
		ids := []model.HostID{tc.changed}
		m := comparison{change: c, postponed: []*baseline.Baseline{{Hosts: ids, Changed: ids}}}

		if got := m.waits(tc.step, c.Seen); got != tc.waits {
			t.Errorf("%s: waits: %t", name, got)
		}
	}
}

func TestOnlyAChangedFileLetsKubeProxyGoFirst(t *testing.T) {
	c := removal(t)
	have, want := c.Seen.Have, c.Seen.Goal.Want
	have.Addons = map[string]model.Known[model.Installed]{addon.AddonKubeProxy: model.Valid("old")}
	want.Addons = map[string]model.Known[model.Installed]{addon.AddonKubeProxy: model.Valid("new")}
	update := addons.Rule(have, want)[0]

	checker := &baseline.Checker{Engine: &engine.Engine{}}
	same := []*baseline.Baseline{{Hosts: []model.HostID{"w1"}}}
	edited := []*baseline.Baseline{{Hosts: []model.HostID{"w1"}, File: "earlier"}}

	for name, tc := range map[string]struct {
		current, postponed []*baseline.Baseline
		compared, waits    bool
	}{
		"no earlier run":          {compared: true},
		"the same file":           {current: same, compared: true},
		"a host that is back":     {postponed: same, compared: true, waits: true},
		"a correction":            {postponed: edited},
		"a correction and drains": {current: edited},
	} {
		m := comparison{Checker: checker, change: c, current: tc.current, postponed: tc.postponed}

		if compared, waits := m.applies(update, c.Seen), m.waits(update, c.Seen); compared != tc.compared || waits != tc.waits {
			t.Errorf("%s: compared: %t, waits: %t", name, compared, waits)
		}
	}
}

func TestGoingBackToTheStoppedFileIsACorrection(t *testing.T) {
	c := removal(t)
	hosts := map[model.HostID]host.Host{}
	for _, id := range []model.HostID{"w1", "w2"} {
		h := hosttest.New(string(id))
		h.Put(c.Seen.Goal.Layout.Own.Baseline(), `{"hosts": ["w1", "w2"], "file": "stopped"}`)
		hosts[id] = h
		c.Seen.Facts[id] = inspect.Facts{Marker: "t", HasBaseline: true}
	}
	c.op.Engine = engine.New(nil, goal.Artifacts{}, hosts)

	for i, next := range []struct {
		file               string
		w1Down, correction bool
	}{{file: "stopped"}, {file: "stopped"}, {file: "other", w1Down: true, correction: true}, {file: "stopped", correction: true}} {
		c.op.Engine.Source.Inputs = next.file
		c.Seen.Have.Edit("w1", func(h *model.Host) { h.Reached = model.Is(!next.w1Down) })

		err := c.compared(t.Context(), func() error { return context.Canceled })
		if !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}

		if waitsFirst := len(c.op.Engine.Gates[0].Unchecked) > 0; waitsFirst == next.correction {
			t.Errorf("run %d: waits first: %t", i, waitsFirst)
		}
	}
}

func TestOldKeyWaitsForAPostponedBaselineOfAnyHost(t *testing.T) {
	c := removal(t)
	c.purpose = Rotating
	ids := []model.HostID{"cp3"}
	m := comparison{change: c, postponed: []*baseline.Baseline{{Hosts: ids, Changed: ids}}}

	for generation, waits := range []bool{false, false, true} {
		c.Seen.Have.Generations[model.EncryptionKey] = model.Generation(generation)
		next := certs.Rotation(model.EncryptionKey, 3)(c.Seen.Have, c.Seen.Goal.Want)[0]
		if m.waits(next, c.Seen) != waits {
			t.Errorf("%s: want waiting: %t", next.About().Title, waits)
		}
	}
}

func TestCleanupOfAnUndrainedNodeDoesNotWait(t *testing.T) {
	c := removal(t)
	for _, id := range []model.HostID{"w3", "cp4", "cp5"} {
		c.Seen.Have.Edit(id, func(h *model.Host) { run.Pause(h, model.Kubelet) })
	}
	c.Seen.Have.Edit("cp4", func(h *model.Host) { run.Pause(h, model.APIServer) })
	for component := range model.NumComponents {
		c.Seen.Have.Edit("cp5", func(h *model.Host) { run.Pause(h, component) })
	}

	for id, waits := range map[model.HostID]bool{"w3": false, "w4": true, "cp4": true, "cp5": false} {
		clean := nodes.Clean{Host: precond.On(id, &model.Host{})}
		if c.endsWayBack(clean) != waits || c.disrupts(clean, c.Seen) != waits {
			t.Errorf("%s: want waiting: %t", id, waits)
		}
	}

	if c.disrupts(membership.RemoveMember{Host: precond.On("cp5", &model.Host{}), Healthy: true}, c.Seen) {
		t.Error("the removal of cp5's member holds up its cleanup")
	}
}

func TestFullEtcdIsRepairedDespiteAStoredBaseline(t *testing.T) {
	c := removal(t)
	c.Seen.Facts["cp1"] = inspect.Facts{Marker: "t", HasBaseline: true}
	for _, hasRoom := range []bool{false, true} {
		c.Seen.Have.Writes = model.Writes{NoSpace: true, CanDisarm: hasRoom}
		if c.repairs() != hasRoom {
			t.Errorf("the file's quota leaves room: %t; the change is a repair: %t", hasRoom, c.repairs())
		}
	}
}

func TestRepairOfAWorkerExemptsNoOtherHost(t *testing.T) {
	c := removal(t)
	c.plan = plan.AtOnce(c.Seen.Have, run.ConfigureKubelet{Host: precond.On("w1", &model.Host{})})
	for broken, want := range map[string]bool{"": false, "w1": true, "w2": false, "cp1": true} {
		if got := c.isRepairOf(steptest.Hosts(broken).List()); got != want {
			t.Errorf("%q: got %t", broken, got)
		}
	}
}

func TestHostsThatRejoinDoNotWaitForEachOther(t *testing.T) {
	c := removal(t)
	on := func(id model.HostID) precond.Host { return precond.On(id, &model.Host{}) }
	c.Seen.Have.Edit("cp2", func(h *model.Host) { h.Ready = model.Is(false) })
	aside := membership.SetAside{Host: on("cp2")}
	c.plan = plan.AtOnce(c.Seen.Have, aside)

	if !plan.Disrupts(aside, c.Seen.Have) || c.disrupts(aside, c.Seen) {
		t.Error("moving the data aside must stop etcd, without a wait")
	}
	for _, s := range []plan.Step{nodes.Drain{Host: on("cp2")}, run.ConfigureKubelet{Host: on("cp1")}} {
		if !c.disrupts(s, c.Seen) {
			t.Errorf("%s does not wait", s.About().Key())
		}
	}
}

func TestDemotionDestroysNothingBeforeTheComparison(t *testing.T) {
	c := removal(t)
	c.Seen.Have.Edit("w1", func(h *model.Host) { h.BecomesWorker = true })

	waits := map[string]bool{}
	for _, s := range nodes.LeaveRule(c.Seen.Have, c.Seen.Goal.Want) {
		waits[s.About().Key()] = c.endsWayBack(s)
	}
	if !waits["demote@w1"] || waits["begin-demotion@w1"] {
		t.Errorf("got %v", waits)
	}
}

func TestRemovalOfAMemberIsComparedUnlessItIsARepair(t *testing.T) {
	for _, healthy := range []bool{true, false} {
		c := removal(t)
		c.Seen.Have.Edit("cp4", func(h *model.Host) {
			h.Components[model.APIServer] = model.ComponentState{Disk: model.Is(""), Running: model.Is("")}
			h.Etcd.Healthy = model.Is(healthy)
		})
		c.Seen.Have.Edit("cp3", func(h *model.Host) {
			h.BecomesWorker = true
			h.DemotionBegun = true
			h.Etcd.Healthy = model.Is(healthy)
		})

		compared := map[string]bool{}
		for _, s := range nodes.LeaveRule(c.Seen.Have, c.Seen.Goal.Want) {
			compared[s.About().Key()] = c.disrupts(s, c.Seen)
		}
		if compared["remove-member@cp3"] != healthy || compared["remove-member@cp4"] != healthy || !compared["remove-member@cp5"] {
			t.Errorf("healthy: %t, got %v", healthy, compared)
		}
	}
}
