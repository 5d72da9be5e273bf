package upgrade

import (
	"slices"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// Due reports whether a plan is ready to run and would start an upgrade.
func Due(ob *observe.Observation, p plan.Plan) bool {
	return len(p.Blocked) == 0 && !p.Empty() && Begins(ob)
}

// Overrides are the errors that the operator accepts.
type Overrides struct {
	Ignored    []string // names of checks
	ForceDrain bool
}

func (o Overrides) blocks(f finding.Finding) bool {
	return f.Blocks(o.Ignored) && (f.Check != DrainCheck || !o.ForceDrain)
}

// Hold adds the findings to a plan. Errors block it, whereas warnings and the errors of ignored checks become notes.
func (r Report) Hold(p *plan.Plan, o Overrides) {
	for _, f := range r.Findings {
		if !o.blocks(f) {
			p.Notes = append(p.Notes, f.Summary())
		}
	}
	p.Blocked = append(p.Blocked, r.Blockers(p.Have, o)...)
}

// Blockers returns the errors as refused steps.
func (r Report) Blockers(have model.Cluster, o Overrides) []plan.Refused {
	return lists.Map(lists.Where(r.Findings, o.blocks), func(f finding.Finding) plan.Refused {
		return plan.Refused{Step: plan.About{Kind: "check-upgrade", Host: have.Critical()[0], Title: "begin the upgrade"},
			Err: blocker(f)}
	})
}

// blocker returns an error finding as a problem, with the flag that overrides it.
func blocker(f finding.Finding) model.Problem {
	override := " (or pass --ignore-upgrade-checks " + f.Check + ")"
	if f.Fix == "" {
		return model.Problem{What: f.Located() + override}
	}

	inDoctor := map[string]string{"overrides": model.DropInCheck, "webhooks": model.WebhookCheck}
	return model.Problem{Check: inDoctor[f.Check], What: f.Located(), Fix: f.Fix + override}
}

// UpTo leaves out the findings that affect only minor versions after the given one.
func (r Report) UpTo(version string) Report {
	r.Findings = lists.Where(r.Findings, func(f finding.Finding) bool { return release.Since(f.Timing.Before).In(version) })
	return r
}

// FirstBlocked returns the first minor version that an error forbids, or 0. If an interrupted upgrade resumes, errors that depend on no
// version are left to the check before the next minor version, because the interruption may have caused them.
func (r Report) FirstBlocked(o Overrides, resumes bool) (first release.Since) {
	for _, f := range lists.Where(r.Findings, o.blocks) {
		if at := r.affects(f); (first == 0 || at < first) && (!resumes || f.Timing.Before != 0) {
			first = at
		}
	}
	return first
}

// OK reports whether the checks found neither an error nor a warning.
func (r Report) OK() bool {
	return !slices.ContainsFunc(r.Findings, func(f finding.Finding) bool { return f.Level != finding.Note })
}
