package collect

import (
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/testenv"
)

// sameBuild reports whether two goals come from one call of goal.Build.
func sameBuild(a, b *goal.Goal) bool { return a.Hosts["cp1"] == b.Hosts["cp1"] }

func TestGoalIsBuiltOnlyWhenItsInputsChange(t *testing.T) {
	o, _ := observer(t, observetest.Answers())
	first := testenv.Must(o.Observe(t.Context())).Goal
	if second := testenv.Must(o.Observe(t.Context())).Goal; !sameBuild(first, second) {
		t.Error("the goal was built again, although no host has changed")
	}

	o.note("cp3", inspect.Facts{CgroupV1: true})
	changed := testenv.Must(o.QueryServers(t.Context())).Goal
	if !changed.Hosts["cp3"].Inputs.CgroupV1 {
		t.Error("the goal does not follow a changed fact")
	}
	reverted := testenv.Must(o.Observe(t.Context())).Goal
	if reverted.Hosts["cp3"].Inputs.CgroupV1 {
		t.Error("the goal does not follow the probes of its own observation")
	}
	if !sameBuild(changed, o.probeGoal) {
		t.Error("the probes did not reuse the previous goal")
	}

	arts := o.Artifacts
	arts.Following = "v1.37.0"
	o.SetGoal(o.File, arts)
	if got := testenv.Must(o.Observe(t.Context())).Goal.Artifacts.Following; got != arts.Following {
		t.Errorf("after SetGoal, the following version is %q, want %q", got, arts.Following)
	}
}

// An observation completes its goal, while running steps still read that of an earlier one.
func TestObservationsDoNotShareTheirDesiredState(t *testing.T) {
	o, _ := observer(t, observetest.Answers())
	first := testenv.Must(o.Observe(t.Context())).Goal
	first.Want.Edit("cp1", func(h *model.Host) { h.Address = "edited" })
	o.KeepKeys = true
	second := testenv.Must(o.Observe(t.Context())).Goal
	if second.Want.Hosts["cp1"].Address == "edited" {
		t.Error("an edit of one observation's goal has reached the next")
	}
	if first.Want.KeepKeys || !second.Want.KeepKeys {
		t.Errorf("KeepKeys is %t and then %t, want false and then true", first.Want.KeepKeys, second.Want.KeepKeys)
	}
}

func TestGoalWithoutLostHostsIsReused(t *testing.T) {
	o, _ := observer(t, nil)
	all, without := testenv.Must(o.goal()), testenv.Must(o.goal("cp3"))
	if got := len(without.Base.EtcdMembers); got != 2 {
		t.Errorf("clients are routed to %d members, want 2", got)
	}
	if !sameBuild(all, testenv.Must(o.goal())) || !sameBuild(without, testenv.Must(o.goal("cp3"))) {
		t.Error("one of the two goals was built again")
	}
}
