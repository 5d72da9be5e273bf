package plan

import (
	"slices"

	"quorate.dev/quorate/internal/model"
)

// Disrupts reports whether a step interrupts something that runs on its host. A step that only starts things does not.
func Disrupts(s Step, c model.Cluster) bool {
	a := s.About()
	if a.Disturbance != (Disturbance{}) {
		return true
	}

	interim := c.Only(a.Host)
	s.Interim(&interim)
	before, during := c.Hosts[a.Host], interim.Hosts[a.Host]
	for v := range model.NumComponents {
		if before.Runs(v) && !during.Runs(v) {
			return true
		}
	}
	return before.KubeVIP.Running && !during.KubeVIP.Running
}

// Any reports whether a condition holds for a step of the plan, in the state before its stage.
func (p Plan) Any(holds func(Step, model.Cluster) bool) bool {
	before := p.Have
	for _, st := range p.Stages {
		if slices.ContainsFunc(st.Steps, func(s Step) bool { return holds(s, before) }) {
			return true
		}
		before = st.After
	}
	return false
}

// AtOnce returns a plan that takes all steps in one stage, whatever the risk.
func AtOnce(have model.Cluster, steps ...Step) Plan {
	c := have.Clone()
	risk, harms := newJudge(&c).verdict(steps)
	Complete(&c, steps...)
	return Plan{Have: have, Stages: []Stage{{Steps: steps, Risk: risk, Reasons: describeHarms(harms), After: c, harms: harms}}}
}
