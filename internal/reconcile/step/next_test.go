package step_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/util/testenv"
)

// TestNext starts and finishes steps in any order, as the engine does. It reaches the goal, with no risk beyond what was declared.
func TestNext(t *testing.T) {
	for _, ch := range changes {
		t.Run(ch.name, func(t *testing.T) {
			t.Parallel()
			w := steptest.WantBy(ch.ways, ch.to, ch.w)
			declared := plan.Make(start(ch.was, ch.cps, ch.workers, w), w, step.Rules()).Risk()
			for _, seed := range testenv.Seeds(t, 4, 24) {
				if err := walk(rand.New(rand.NewPCG(seed, 7)), start(ch.was, ch.cps, ch.workers, w), w, declared); err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
		})
	}
}

// Two voters are worse than one, so the second is promoted only when the third can follow, and then waits for nothing else.
func TestNextKeepsTwoVotersShort(t *testing.T) {
	want := steptest.WantBy(steptest.Builtin, "cp1 cp2 cp3", "")
	for slow, promotes := range map[string]bool{"packages@cp3": false, "run-kube-apiserver@cp3": true} {
		truth := steptest.Fresh(want, steptest.MadeBy(steptest.Builtin, "cp1", ""))
		var running []plan.Step
		promoted := false
		for {
			next, _ := plan.Next(truth, want, step.Rules(), running)
			for _, s := range next.Steps {
				promoted = promoted || s.About().Kind == "promote"
				s.Interim(&truth)
			}
			running = append(running, next.Steps...)
			i := slices.IndexFunc(running, func(s plan.Step) bool { return s.About().Key() != slow })
			if i < 0 {
				break // everything else waits for it
			}
			running[i].Effect(&truth)
			running = slices.Delete(running, i, i+1)
		}
		if len(running) != 1 || promoted != promotes {
			t.Errorf("while %s runs, a learner gets its vote: %t (%d steps run)", slow, promoted, len(running))
		}
	}
}

func walk(r *rand.Rand, truth, w model.Cluster, declared plan.Risk) error {
	var running []plan.Step
	var story []string
	for range 2000 {
		next, refused := plan.Next(truth, w, step.Rules(), running)
		if next.Risk > declared {
			return fmt.Errorf("%v: a stage of risk %s, of %s at most", story, next.Risk, declared)
		}
		before := truth.Health()
		for _, s := range next.Steps {
			if s.Need(truth) != nil {
				return fmt.Errorf("%v: %s begins though %w", story, s.About().Key(), s.Need(truth))
			}
			s.Interim(&truth)
			story = append(story, "+"+s.About().Key())
		}
		running = append(running, next.Steps...)
		if len(running) == 0 {
			if len(refused) > 0 || !satisfied(truth, w) {
				return fmt.Errorf("%v: it ends, and lacks %s", story, missing(truth, w))
			}
			return nil
		}
		half := truth.Health()
		ends := []plan.Step{running[r.IntN(len(running))]}
		if founds := func(s plan.Step) bool { return s.About().Kind == "run-etcd" && !truth.Bootstrapped() }; founds(ends[0]) {
			// No initial etcd member becomes ready alone.
			ends = slices.DeleteFunc(slices.Clone(running), func(s plan.Step) bool { return !founds(s) })
		}
		was := truth.Clone()
		for _, s := range ends {
			s.Effect(&truth)
			story = append(story, "-"+s.About().Key())
			running = slices.DeleteFunc(running, func(o plan.Step) bool { return o.About().Key() == s.About().Key() })
		}
		truth = atBirth(was, truth, w)
		for _, now := range []model.Health{half, truth.Health()} {
			if next.Risk < plan.Outage && (before.Etcd && !now.Etcd || before.API && !now.API || len(before.Stranded) < len(now.Stranded)) {
				return fmt.Errorf("%v: an outage:\n%+v\n%+v", story, before, now)
			}
		}
	}
	return fmt.Errorf("it does not end: %v", story[:100])
}

// An observation can show a step's effect while its command is still running.
func TestNoStepOvertakesOneOnItsHost(t *testing.T) {
	p := planWith("cp1", "cp1 cp2 cp3")
	for _, st := range p.Stages {
		for _, s := range st.Steps {
			next, _ := plan.Next(st.After, p.Want, step.Rules(), []plan.Step{s})
			for _, early := range next.Steps {
				if early.About().Host == s.About().Host {
					t.Errorf("%s starts before %s has returned", early.About().Key(), s.About().Key())
				}
			}
		}
	}
}
