package upgrade

import (
	"errors"
	"slices"

	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/finding"
)

// Due reports whether a plan is ready to run and would start an upgrade.
func Due(ob *observe.Observation, p plan.Plan) bool {
	return len(p.Blocked) == 0 && !p.Empty() && Begins(ob)
}

// Hold adds the findings to a plan. Errors block it, whereas warnings and the errors of ignored checks become notes.
func (r Report) Hold(p *plan.Plan, ignored []string, forceDrain bool) {
	for _, f := range r.Findings {
		if !f.Blocks(ignored) || f.Check == DrainCheck && forceDrain {
			p.Notes = append(p.Notes, f.Summary())
			continue
		}
		p.Blocked = append(p.Blocked, plan.Refused{
			Step: plan.About{Kind: "check-upgrade", Host: p.Have.Critical()[0], Title: "begin the upgrade"},
			Err:  errors.New(f.Summary() + " (or pass --ignore-upgrade-checks " + f.Check + ")")})
	}
}

// OK reports whether the checks found neither an error nor a warning.
func (r Report) OK() bool {
	return !slices.ContainsFunc(r.Findings, func(f finding.Finding) bool { return f.Level != finding.Note })
}
