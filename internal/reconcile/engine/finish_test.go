package engine

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/run"
)

type deed struct{ paper }

func (deed) Do(context.Context, remote.Env) error { return nil }

// A step that keeps being reverted fails the run instead of looping forever.
func TestDoneAgainAndAgain(t *testing.T) {
	w := &work{Engine: &Engine{}, fails: failures{}, gaveUp: gaveUp{}, done: map[string]int{}}
	ob := &observe.Observation{Have: model.New("t")}
	about := plan.About{Kind: "run-kube-scheduler", Host: "cp1", Title: "run kube-scheduler"}
	for i := 1; ; i++ {
		w.active = []*running{{step: deed{paper{about}}, about: about, did: true, quiet: func() {}}}
		_, err := w.finish(t.Context(), ob)
		var f FailedError
		switch {
		case err == nil && i <= maxDone:
		case errors.As(err, &f) && i == maxDone+1 && strings.Contains(f.Error(), "did not persist"):
			return
		default:
			t.Fatalf("after %d times: %v", i, err)
		}
	}
}

// An observation that overlaps with Do neither confirms the step, nor is it the last of that host.
func TestStepSeenMidwayIsObservedAgain(t *testing.T) {
	begun, about := time.Now(), plan.About{Kind: "certs", Host: "cp1"}
	for probed, again := range map[time.Duration]bool{-time.Second: false, time.Second: true, 3 * time.Second: false} {
		r := &running{step: deed{paper{about}}, about: about, begun: begun, did: true, quiet: func() {}}
		r.wait.applied = begun.Add(2 * time.Second)
		w := &work{Engine: &Engine{}, done: map[string]int{}, active: []*running{r}}
		ob := &observe.Observation{Have: model.New("t"), Facts: map[model.HostID]inspect.Facts{"cp1": {At: begun.Add(probed)}}}
		_, err := w.finish(t.Context(), ob)
		if hosts, _ := w.awaited(ob); err != nil || (len(w.active) == 1) != again || hosts["cp1"] != again {
			t.Errorf("probed %v after the start: %d steps are active, and %v are observed: %v", probed, len(w.active), hosts, err)
		}
	}
}

func TestEnded(t *testing.T) {
	r := &running{step: run.Step{Set: []model.Component{model.Etcd}}}
	facts := func(restarts int) inspect.Facts {
		return inspect.Facts{Services: map[model.Component]service.State{model.Etcd: {CrashLooping: true, Restarts: restarts}}}
	}
	if err := r.ended(facts(maxRestarts)); err == nil || !strings.Contains(err.Error(), "etcd has exited") {
		t.Errorf("a service that is crash-looping: %v", err)
	}
	if err := r.ended(facts(maxRestarts - 1)); err != nil {
		t.Errorf("it may yet come up: %v", err)
	}
	r.exits[model.Etcd] = 103
	if err := r.ended(facts(104)); err != nil {
		t.Errorf("exits from before the step: %v", err)
	}
	if r.ended(facts(maxRestarts)) == nil {
		t.Error("exits since the count began anew are not seen")
	}
	if err := (&running{step: deed{}}).ended(facts(99)); err != nil {
		t.Errorf("a step that begins no service: %v", err)
	}
}
