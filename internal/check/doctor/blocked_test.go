package doctor

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

func TestWordingDecidesNothing(t *testing.T) {
	for name, word := range map[string]func(string) string{
		"plain":           func(text string) string { return text },
		"all alike":       func(string) string { return "something is wrong" },
		"with separators": func(text string) string { return runApply + "; also: " + text + "; " + swapOn },
	} {
		t.Run(name, func(t *testing.T) {
			s := &Seen{Observation: &observe.Observation{Have: steptest.Made("cp1", "w1")}}
			port := model.Problem{What: word("a port is taken"), Fix: word("free it")}
			s.Obstacles = map[model.HostID][]model.Problem{"w1": {{Check: model.SwapCheck, What: word("it swaps")}, port}}
			downgrade := plan.OperatorError{Err: model.Problem{What: word("a downgrade"), Fix: word("undo it")}}

			var r Report
			r.add(finding.Finding{Host: "w1", Check: model.SwapCheck, Level: finding.Error,
				Problem: word("swap"), Fix: word("swapoff")}, nil)
			r.add(finding.Finding{Host: "w1", Check: "timer", Level: finding.Warning, Problem: word("stopped"), ByApply: true}, nil)
			r.addObstacles(s.Observation)
			r.AddPlan(plan.Plan{Have: s.Have, Blocked: []plan.Refused{
				{Step: plan.About{Host: "cp1", Kind: "binaries"}, Err: downgrade},
				{Step: plan.About{Host: "cp1", Kind: "images"}, Err: downgrade},
				{Step: plan.About{Host: "w1"}, Err: plan.CauseError{Host: "w1", What: word("left out"), Check: model.ObstacleCheck}},
				{Step: plan.About{Host: "w1"}, Err: errors.New(word("not yet"))},
			}})

			got := lists.Map(r.Causes, func(f finding.Finding) string { return fmt.Sprintf("%s@%s %s", f.Check, f.Host, f.Level) })
			want := []string{"swap@w1 blocks", "blocked@w1 blocks", "blocked@cp1 blocks", "timer@w1 warns"}
			if !slices.Equal(got, want) {
				t.Fatalf("got %q, want %q", got, want)
			}
			if f := r.Causes[1]; f.Problem != port.What || f.Fix != port.Fix {
				t.Errorf("the problem or its fix was changed:\n%s", f)
			}
		})
	}
}
