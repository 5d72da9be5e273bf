package doctor

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/finding"
)

// blockedCheck reports what holds up a plan, unless another check has reported it.
const blockedCheck = "blocked"

// addObstacles adds the reasons why the cluster or a host cannot be changed, whether or not a change is pending.
func (r *Report) addObstacles(c model.Cluster) {
	r.addBlocker("", c.Conflict, true)
	for _, id := range c.IDs() {
		for why := range strings.SplitSeq(cmp.Or(c.Hosts[id].Obstacle.Or(""), c.Hosts[id].LeftOut), "; also: ") {
			if !strings.HasPrefix(why, wrongClock) { // that check may blame this machine instead
				r.addBlocker(id, why, true)
			}
		}
	}
}

// AddPlan adds the other reasons why a plan is blocked. It leaves out the steps that merely wait for a root cause or an unreachable host.
func (r *Report) AddPlan(p plan.Plan) {
	explained := false
	for _, refused := range slices.Concat(p.Blocked, p.Deferred) {
		id, why := refused.Step.Host, refused.Err.Error()
		if cause, is := errors.AsType[plan.CauseError](refused.Err); is {
			id, why = cause.Host, cause.What
		} else if !errors.As(refused.Err, new(plan.OperatorError)) {
			explained = explained || len(p.Deferred) == 0 && errors.As(refused.Err, new(plan.UnreachedError))
			continue
		}
		explained = explained || len(p.Deferred) == 0
		h, isHost := p.Have.Hosts[id]
		if !isHost {
			id = ""
		}
		if why != h.LeftOut && !h.Obstacle.Is(why) {
			r.addBlocker(id, why, true)
		}
	}
	for i, refused := range p.Blocked {
		if !explained && (i == 0 || len(r.Symptoms) == 0) { // while something is down, most steps wait for the first
			r.addBlocker(refused.Step.Host, refused.Err.Error(), false)
		}
	}
}

// addBlocker adds a reason of the form "problem; fix". A root cause goes before the findings that advise an apply, which it would hold up.
func (r *Report) addBlocker(id model.HostID, why string, root bool) {
	problem, fix, _ := strings.Cut(why, "; ")
	repeats := func(said string) bool { return strings.Contains(why, said) || strings.HasPrefix(said, problem+": ") }
	if why == "" || slices.ContainsFunc(r.Causes, func(f finding.Finding) bool {
		return (f.Host == "" || f.Host == string(id)) &&
			slices.ContainsFunc(append([]string{f.Problem}, f.Symptoms...), repeats)
	}) {
		return
	}
	at := slices.IndexFunc(r.Causes, func(f finding.Finding) bool { return strings.HasPrefix(f.Fix, runApply) })
	if at < 0 || !root {
		at = len(r.Causes)
	}
	r.Causes = slices.Insert(r.Causes, at, finding.Finding{Level: finding.Error, Check: blockedCheck, Host: string(id), Problem: problem,
		Fix: cmp.Or(fix, "resolve this first; `quorate plan` lists the steps that it holds up")})
}
