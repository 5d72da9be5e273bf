package engine

import (
	"context"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestToldStays(t *testing.T) {
	said := newLastKnown()
	look := func(addon model.Known[model.Installed], registered model.Known[bool]) (model.Known[model.Installed], model.Known[bool]) {
		have := model.New("t")
		have.Addons["rbac"] = addon
		have.Put("cp1", model.Host{Node: model.NodeState{Registered: registered}, Unlisted: !registered.Known()}) // no API to ask
		said.keep(&have)
		if h := have.Hosts["cp1"]; h.Unlisted == h.Node.Registered.Known() {
			t.Errorf("whose it is was said, too: %t", h.Unlisted)
		}
		return have.Addons["rbac"], have.Hosts["cp1"].Node.Registered
	}
	silent, unknown := model.Unknown[model.Installed]("no API server answers"), model.Unknown[bool]("no API server answers")
	if addon, registered := look(silent, unknown); addon.Known() || registered.Known() {
		t.Errorf("never said, and yet they are %v, %v", addon, registered)
	}
	look(model.Valid("a"), model.Is(true))
	if addon, registered := look(silent, unknown); !addon.Is(model.Installed{Digest: "a", Valid: true}) || !registered.Is(true) {
		t.Errorf("said, then unknown: they are %v, %v", addon, registered)
	}
	look(model.NotInstalled(), model.Is(false))
	if addon, registered := look(silent, unknown); !addon.Is(model.Installed{}) || !registered.Is(false) {
		t.Errorf("said to be gone, then unknown: they are %v, %v", addon, registered)
	}
}

// endless is a step that runs until it is canceled.
type endless struct{ paper }

func (endless) Do(ctx context.Context, _ remote.Env) error {
	<-ctx.Done()
	return ctx.Err()
}

// While steps run and there is nothing to observe, the loop takes in the same observation again. Writing to a map that a step reads would
// crash the program.
func TestRunningStepsHaveTheirOwnObservation(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	w := &work{Engine: &Engine{}, gaveUp: gaveUp{}, lastKnown: newLastKnown(), steady: steady{}}
	defer func() { cancel(); w.group.Wait() }()
	ob := &observe.Observation{Have: model.New("t"), Goal: &goal.Goal{}}
	ob.Have.Put("w1", model.Host{})
	testenv.Check(t, w.begin(ctx, ob, plan.Stage{Risk: plan.Safe, Steps: []plan.Step{endless{paper{plan.About{Kind: "certs", Host: "cp1"}}}}}))
	env := w.active[0].env
	w.gaveUp["w1"] = context.DeadlineExceeded
	_, err := w.takeIn(ctx, ob)
	if err != nil || ob.Have.Hosts["w1"].LeftOut == "" {
		t.Fatalf("the observation was not edited: %v", err)
	}
	if env.Have.Hosts["w1"].LeftOut != "" {
		t.Error("the edit reached a step that had already started")
	}
}
