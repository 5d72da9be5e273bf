//go:build lab

package e2e

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/lists"
)

// asPlanned waits for an apply, which must succeed without a failed step, and take no step more often than its plan showed.
func (r *running) asPlanned(t *testing.T) {
	t.Helper()
	if code := r.end(); code != 0 {
		t.Fatalf("apply exits with %d\n%s%s", code, timeline(r.seen), &r.err)
	}
	left := map[string]int{}
	for _, stage := range r.plan.Stages {
		for _, s := range stage.Steps {
			for _, change := range changesOf(s) {
				left[change]++
			}
		}
	}
	for _, ev := range r.seen {
		if ev.Kind == engine.StepFail {
			t.Errorf("%s failed: %s", ev.Step.Key(), ev.Err)
		}
		if ev.Kind != engine.StepRun {
			continue
		}
		for _, change := range changesOf(*ev.Step) {
			if left[change]--; left[change] < 0 {
				t.Errorf("%s was not in the plan: %s (%s)", change, ev.Step.Title, ev.Step.Why)
			}
		}
	}
	t.Log("\n" + timeline(lists.Where(r.seen, func(ev engine.Event) bool { return ev.Step != nil })))
}

// changesOf identifies what a step changes. Which components share a step, and which host applies an add-on, depends on timing.
func changesOf(s plan.About) []string {
	switch {
	case strings.HasPrefix(s.Kind, "addon-"):
		return []string{s.Kind}
	case strings.HasPrefix(s.Title, "wait for "):
		return nil
	case strings.HasPrefix(s.Kind, "run-"):
		components := s.Title[strings.Index(s.Title, strings.TrimPrefix(s.Kind, "run-")):]
		return lists.Map(strings.Split(components, ", "), func(name string) string { return name + "@" + string(s.Host) })
	}
	return []string{s.Key()}
}
