package apply

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/lists"
)

// checkPending is a file that exists on a host from before its upgrade until the operator's check has passed. Package inspect reads it.
const checkPending = `"$AT_CONFIG/check-pending"`

// UncheckedError means that a host has yet to pass the operator's check, and that this run was given none.
type UncheckedError struct{ Host model.HostID }

func (e UncheckedError) Error() string {
	return fmt.Sprintf("%s has not passed the --check of an earlier apply; pass that check again, or --check true to skip it", e.Host)
}

// planGate finds the hosts that an earlier apply left unchecked, and says so if the operator's flags have no effect on the plan.
func (c *Change) planGate() {
	c.awaited = c.uncompared()
	if len(c.awaited) > 0 {
		c.note("what worked before an earlier change to " + model.Join(c.awaited, ", ") + " has not been seen to work since; apply waits for it")
	}

	c.unchecked = lists.Where(c.Seen.Goal.IDs(), func(id model.HostID) bool { return c.Seen.Facts[id].CheckPending })
	have, gated := c.plan.Have, false
	for _, st := range c.plan.Stages {
		gated = gated || slices.ContainsFunc(st.Steps, func(s plan.Step) bool { return engine.Upgrades(s.About(), have, st.After) })
		have = st.After
	}
	switch g := c.op.Gate; {
	case len(c.unchecked) > 0:
		c.plan.Notes = append(c.plan.Notes, "the --check of an earlier apply has not passed yet for "+model.Join(c.unchecked, ", "))
	case (g.Command != "" || g.PauseAfterFirst) && !gated && !c.plan.Empty():
		c.plan.Notes = append(c.plan.Notes, "--check and --pause-after-first have no effect: this plan upgrades no host")
	}
}

// gate returns the engine's gate, or nil if none is needed.
func (c *Change) gate() *engine.Gate {
	if c.op.Gate.Command == "" && !c.op.Gate.PauseAfterFirst && len(c.unchecked) == 0 {
		return nil
	}
	g := &engine.Gate{Unchecked: slices.Clone(c.unchecked), Mark: c.markHosts, Check: c.checkHosts, StopsAtFailure: true}
	g.Applies = func(s plan.Step, ob *observe.Observation) bool {
		return engine.Upgrades(s.About(), ob.Have, ob.Goal.Want)
	}
	if c.op.Gate.PauseAfterFirst {
		g.Pause = c.op.Gate.Pause
	}
	return g
}

func (c *Change) markHosts(ctx context.Context, _ *observe.Observation, ids []model.HostID) error {
	return lists.InParallel(ctx, ids, len(ids), func(ctx context.Context, id model.HostID) error {
		return c.trackCheck(ctx, id, `umask 022; mkdir -p "$AT_CONFIG" && touch `+checkPending)
	})
}

func (c *Change) checkHosts(ctx context.Context, ob *observe.Observation, ids []model.HostID) error {
	for _, id := range ids {
		if err := c.checkHost(ctx, ob, id); err != nil {
			return err
		}
	}
	return nil
}

func (c *Change) checkHost(ctx context.Context, ob *observe.Observation, id model.HostID) error {
	if c.op.Gate.Command == "" {
		if slices.Contains(c.unchecked, id) {
			return UncheckedError{id}
		}
		return nil
	}
	note := func(text string) {
		c.op.Engine.Say("%s: %s", id, text)
	}
	note("running the check")
	if err := c.op.Gate.Check(ctx, ob, c.op.Hosts, id, func(last string) { note("waiting for the check to pass: " + last) }); err != nil {
		return err
	}
	note("the check passed")
	return c.trackCheck(ctx, id, "rm -f "+checkPending)
}

func (c *Change) trackCheck(ctx context.Context, id model.HostID, command string) error {
	if c.op.Gate.Command == "" {
		return nil
	}
	_, err := host.Output(ctx, c.op.Hosts[id], host.Script{What: "record the state of --check",
		Text: c.Seen.Goal.LayoutOn(id).Script(command)})
	return err
}
