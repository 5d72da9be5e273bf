package plan

import (
	"slices"

	"quorate.dev/quorate/internal/model"
)

// Next returns the steps that can start now, alongside those already running. Each must be able to start
// while the running ones are half done, and all are evaluated together as Make evaluates a stage. Nothing
// starts alongside an unsafe step, and an unsafe step starts alone, unless waiting for the running safe
// steps would not help. With nothing running, the result is Make's first stage, and refused holds the
// pending steps that cannot run.
func Next(have, want model.Cluster, rules []Rule, running []Step) (next Stage, refused []Refused) {
	if r, ok := conflict(have, want, rules); ok {
		return Stage{}, []Refused{r}
	}
	c := have.Clone()
	if len(running) == 0 {
		ready, refused := propose(&c, want, rules)
		if len(ready) == 0 {
			return Stage{}, refused
		}
		return pick(&c, ready), nil
	}
	j := newJudge(&c)
	if r, _ := j.verdict(running); r != Safe {
		return Stage{}, nil
	}
	paper, done := have.Clone(), have.Clone()
	for _, r := range running {
		r.Interim(&paper)
		r.Effect(&done)
	}
	ready, _ := propose(&paper, want, rules)
	ready = slices.DeleteFunc(ready, func(s Step) bool {
		// Do not duplicate cluster-wide work that is already running on another host.
		return Done(s, done) || !beside(&c, s, running)
	})
	safe := slices.DeleteFunc(slices.Clone(ready), func(s Step) bool { return j.risk(s) != Safe })
	chosen := j.together(sideBySide(&c, safe), running...)
	if len(chosen) == 0 && len(ready) > len(safe) {
		return j.unavoidable(ready, running, paper, done, want, rules), nil
	}
	after := c.Clone()
	for _, s := range chosen {
		s.Effect(&after)
	}
	return Stage{Steps: chosen, After: after}, nil
}

// Alone returns the stage that consists of just this step.
func Alone(have model.Cluster, s Step) Stage {
	c := have.Clone()
	return pick(&c, []Step{s})
}

// unavoidable returns an exposed step that would be just as exposed after all safe steps have finished, and so need not wait for them.
// For example, a learner's promotion need not wait for API servers to start. A step does wait if the safe steps would make it safe, or if
// the cluster would stay exposed until the running ones finish. Those are half done in paper, and finished in done.
func (j *judge) unavoidable(ready, running []Step, paper, done, want model.Cluster, rules []Rule) Stage {
	for range maxStages {
		later, _ := propose(&done, want, rules)
		if len(later) == 0 {
			return Stage{}
		}
		st := pick(&done, later)
		if st.Risk == Safe {
			done = st.After
			continue
		}
		i := slices.IndexFunc(ready, func(s Step) bool { return s.About().Key() == st.Steps[0].About().Key() })
		if st.Risk != Exposed || i < 0 {
			return Stage{}
		}
		now := []Step{ready[i]}
		risk, says := j.verdict(append(now, running...))
		if risk != Exposed || !slices.EqualFunc(says, st.harms, harm.same) {
			return Stage{}
		}
		// Two voters are worse than one, so promote the second only when the third can follow.
		before := done.Health().Fatal
		ready[i].Effect(&paper)
		if !closes(paper, before, running, want, rules) && closes(st.After, before, nil, want, rules) {
			return Stage{}
		}
		after := j.c.Clone()
		now[0].Effect(&after)
		return Stage{Steps: now, Risk: risk, Reasons: describeHarms(says), After: after, harms: says}
	}
	return Stage{}
}

// closes reports whether the plan can eliminate every single point of failure that is not in before, while the running steps stay half
// done.
func closes(c model.Cluster, before []model.HostID, running []Step, want model.Cluster, rules []Rule) bool {
	for range maxStages {
		if len(minus(c.Health().Fatal, before)) == 0 {
			return true
		}
		steps, _ := propose(&c, want, rules)
		steps = slices.DeleteFunc(steps, func(s Step) bool {
			return slices.ContainsFunc(running, func(r Step) bool { return r.About().Key() == s.About().Key() })
		})
		if len(steps) == 0 {
			return false
		}
		c = pick(&c, steps).After
	}
	return false
}

// beside reports whether s may start alongside the running steps: it is not one of them, shares no exclusive resource with them, and does
// not interfere with any on its host.
func beside(c *model.Cluster, s Step, running []Step) bool {
	a := s.About()
	for _, r := range running {
		b := r.About()
		if a.Key() == b.Key() || a.Exclusive != "" && a.Exclusive == b.Exclusive {
			return false
		}
		if a.Host == b.Host && Done(r, *c) { // its effect was seen before it returned; s may depend on it, and must be reported after it
			return false
		}
		if a.Host != b.Host || r.Need(*c) != nil {
			continue // a running step may have invalidated its own precondition
		}
		free := true
		c.Try(s.Interim, func() { free = r.Need(*c) == nil }, a.Host)
		if !free {
			return false
		}
	}
	return s.Need(*c) == nil && !Done(s, *c)
}
