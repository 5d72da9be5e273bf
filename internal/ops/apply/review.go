package apply

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/check/baseline"
	"quorate.dev/quorate/internal/check/doctor"
	"quorate.dev/quorate/internal/check/upgrade"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// Purpose is the operation that a plan is for.
type Purpose string

// The purposes.
const (
	Applying   Purpose = "apply"
	Rotating   Purpose = "rotate"
	Rolling    Purpose = "roll"
	Drilling   Purpose = "drill"
	Leaving    Purpose = "leave"
	Resetting  Purpose = "reset"
	Recovering Purpose = "recovery"
	Restoring  Purpose = "restore onto new hosts"
)

// exemption frees operations from a check.
type exemption struct {
	because string
	of      []Purpose
}

func except(because string, of ...Purpose) exemption { return exemption{because, of} }

var (
	emergencies = except("a recovery never waits for health", Recovering, Restoring)
	destruction = except("it must work on a broken cluster, and nothing has to start again", Resetting)
	withoutFile = except("it applies nothing from the cluster file", Rolling, Drilling, Leaving, Resetting)
)

// check adds refusals, outages or notes to a plan. It goes by what the steps do, and not by the operation.
type check struct {
	run        func(*Change, context.Context)
	exemptions []exemption
}

// checks are in the order in which their results are shown. Every operation gets each of them, unless it is exempt.
var checks = []check{
	{(*Change).checkDropIns, []exemption{emergencies}},
	{(*Change).checkUpgrade, []exemption{emergencies, withoutFile}},
	{(*Change).checkOlderFile, []exemption{emergencies, withoutFile}},
	{(*Change).checkControllers, []exemption{emergencies, withoutFile}},
	{refuseWhile(observe.StillRunning), []exemption{emergencies, destruction, except("it waits for the script", Rolling)}},
	{refuseWhile(observe.Interrupted), []exemption{emergencies, destruction, except("its plan finishes them", Applying, Rotating)}},
	{refuseWhile(observe.Paused), []exemption{emergencies, destruction,
		except("they can continue afterwards", Applying, Rotating, Rolling, Drilling)}},
	{(*Change).checkUnverified, []exemption{emergencies, destruction, except("it waits for those hosts itself", Applying, Rotating),
		except("it disrupts nothing", Leaving)}},
	{(*Change).checkOutOfService, []exemption{emergencies, destruction, except("it finishes those hosts first", Rolling)}},
	{(*Change).checkMemberUnits, []exemption{withoutFile}},
	{(*Change).checkRecoveryKey, nil},
	{(*Change).checkHostPaths, []exemption{except("it removes only its own files", Leaving)}},
	{(*Change).noteOtherServices, []exemption{withoutFile}},
	{(*Change).noteForeignCertificates, []exemption{withoutFile}},
	{(*Change).checkHostFaults, []exemption{emergencies, destruction}},
	{(*Change).checkEvictions, []exemption{emergencies, destruction}},
	{(*Change).checkNewHosts, []exemption{withoutFile, except("it must not wait for a host that is yet to be added", Recovering)}},
	{(*Change).noteBroken, []exemption{emergencies, destruction, except("it requires a healthy cluster", Drilling)}},
}

// Review runs the safety checks on a plan. Errors block the plan.
func (o Operation) Review(ctx context.Context, purpose Purpose, ob *observe.Observation, p plan.Plan) *Change {
	c := &Change{Seen: ob, requested: ob, op: o, plan: p, to: ob.Goal.Artifacts.Versions}
	c.review(ctx, purpose)
	return c
}

func (c *Change) review(ctx context.Context, purpose Purpose) {
	c.purpose = purpose
	for _, check := range checks {
		exempt := slices.ContainsFunc(check.exemptions, func(e exemption) bool { return slices.Contains(e.of, purpose) })
		if !exempt {
			check.run(c, ctx)
		}
	}
}

func (c *Change) refuse(steps ...plan.Refused) { c.plan.Blocked = append(c.plan.Blocked, steps...) }

func (c *Change) note(notes ...string) { c.plan.Notes = lists.Add(c.plan.Notes, notes...) }

// proceeds reports whether the plan has steps, and nothing has blocked it so far.
func (c *Change) proceeds() bool { return len(c.plan.Blocked) == 0 && len(c.plan.Stages) > 0 }

func (c *Change) checkDropIns(context.Context) { c.refuse(overridden(c.Seen, c.plan)...) }

func (c *Change) checkOlderFile(context.Context) { c.op.holdOlderFile(c.requested, &c.plan) }

func (c *Change) checkUpgrade(ctx context.Context) {
	switch {
	case c.route != nil:
		c.explainStop(*c.route)
	case upgrade.Due(c.Seen, c.plan):
		c.op.CheckUpgrade(ctx, c.Seen, c.to).Hold(&c.plan, c.op.overrides())
	}
}

// checkHostFaults refuses the steps that doctor knows would fail.
func (c *Change) checkHostFaults(ctx context.Context) {
	if c.faults == nil {
		c.faults = doctor.Examine(ctx, c.Seen, c.op.Hosts, c.plan)
	}
	c.refuse(c.faults.Refusals(c.plan, c.op.IgnoreHostChecks)...)
	c.note(c.faults.Unchecked()...)
	for _, w := range c.faults.Warnings(c.plan, c.op.IgnoreHostChecks) {
		c.note(fmt.Sprintf("%s is not rebooted as long as this holds: %v", w.Step.Host, w.Err))
	}
}

// checkEvictions raises the risk of stages whose pods have nowhere to go, or would not be replaced.
func (c *Change) checkEvictions(ctx context.Context) {
	if !c.proceeds() {
		return
	}
	c.note(c.plan.FixedClientAdvice()...)
	upgrade.PlannedDrains(ctx, c.Seen, &c.plan, c.op.sources(c.Seen), c.op.Engine.ForceDrain)
	c.notReplaced = c.faults.AssessEvictions(ctx, &c.plan, func() (doctor.API, error) { return c.op.Engine.API(ctx, c.Seen) })
}

func (c *Change) checkNewHosts(ctx context.Context) {
	report, warnings := c.op.Preflight(c.Seen).Before(ctx, &c.plan, c.op.IgnoreHostChecks, c.op.MeasureDisks)
	c.Warnings = warnings
	c.watchDNS = slices.ContainsFunc(report.Findings, func(f finding.Finding) bool { return f.Check == "resolv" })
}

// noteBroken says what does not work before a plan that disrupts something, so that the plan is not blamed for it.
func (c *Change) noteBroken(ctx context.Context) {
	if !c.proceeds() || !c.plan.Any(plan.Disrupts) || !canQuery(c.Seen) {
		return
	}
	if c.purpose != Rolling && c.repairs() {
		c.note("this change has to reach all hosts first, so it does not wait after each for what worked before")
		return
	}

	var broken []baseline.Problem
	api, err := c.op.Engine.API(ctx, c.Seen)
	if err == nil {
		broken, err = baseline.Broken(ctx, api)
	}

	if len(broken) > 0 {
		c.note("already not working: " + lists.Abridge(lists.Map(broken, baseline.Problem.String), "; ", 10))
	}
	if err != nil {
		c.note("what works now could not be checked: " + err.Error())
	}
}
