// Package roll drains hosts in turn, runs a script on them, reboots them, and verifies them.
//
// It uses the planner's risk assessment, but not the reconcile loop, which repeats failed steps and repairs what differs: a roll must stop
// at both. Its progress is recorded on the control plane nodes (observe.Roll), and the result of each script on its own host.
package roll

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/internal/check/baseline"
	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/ops/roll/recipe"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// The reboot policies.
const (
	Never    = "never"
	IfNeeded = "if-needed"
	Always   = "always"
)

// Operation is what the operator has asked for.
type Operation struct {
	apply.Operation
	Names       []string // the hosts; all if there is no Role either
	Role        string
	Script      string
	Recipe      recipe.Recipe // instead of Script, if it has a name
	Args        []string
	Reboot      string
	BootTimeout time.Duration
	Retry       bool
	Command     string // the command line, for the record
	Fetcher     recipe.Fetcher

	// Save stores a script's output under a relative path on this machine, and returns the full path.
	Save func(name string, output []byte) (string, error)
	// Probe, if not nil, receives what a client on another host has experienced.
	Probe *traffic.Report
}

func (o Operation) hasScript() bool { return o.Script != "" || o.Recipe.Name != "" }

// Roll is a planned roll.
type Roll struct {
	Operation
	Change *apply.Change

	record observe.Roll
	seen   *observe.Observation

	checker *baseline.Checker
	before  *baseline.Baseline // of the current stage
}

// StoppedError means that a host in progress has failed.
type StoppedError struct{ error }

func (e StoppedError) Unwrap() error { return e.error }

// Idle reports whether there is neither a host to change nor a record to complete.
func (r *Roll) Idle() bool { return r.Change.Empty() && !r.seen.Roll().Unfinished() }

// Run carries out the plan under the cluster lock. end is as in apply.Change.Apply.
func (r *Roll) Run(ctx context.Context, end func(context.Context, error) error) error {
	if err := r.Change.Refusal(); err != nil {
		return end(ctx, err)
	}
	r.Engine.Reboots = true
	ctx, unlock, err := r.Engine.Lock(ctx, "roll")
	if err != nil {
		return end(ctx, err)
	}
	defer unlock()
	return end(ctx, r.stages(ctx))
}

func (r *Roll) stages(ctx context.Context) error {
	if err := r.refresh(ctx); err != nil {
		return err
	}
	if r.seen.Roll().Serial != r.record.Serial {
		return fmt.Errorf("%w: another roll has run since this plan was made; repeat the command for a new plan", apply.ErrRefused)
	}
	stages := r.Change.Plan().Stages
	if len(stages) == 0 {
		return r.store(ctx)
	}
	r.checker = r.newChecker()
	for i, st := range stages {
		ids, first := hostsOf(st), len(r.record.Done) == 0
		r.Engine.Tell(engine.Event{Kind: engine.StageRun, Stage: i + 1, Of: len(stages), Text: strings.Join(st.Reasons, "; ")})
		if err := r.begin(ctx, st); err != nil {
			return err
		}
		if err := r.probed(ctx, ids, func() error { return r.batch(ctx, st) }); err != nil {
			return r.stopped(ctx, ids, err)
		}
		r.record.Done, r.record.Remaining, r.record.Current = append(r.record.Done, ids...), lists.Without(r.record.Remaining, ids), nil
		if err := r.store(ctx); err != nil {
			return err
		}
		if !r.record.Unfinished() {
			break
		}
		if first {
			if err := r.Gate.Pause(ids[0]); err != nil {
				return err
			}
		}
		if err := r.refresh(ctx); err != nil {
			return err
		}
	}
	r.Engine.Tell(engine.Event{Kind: engine.Finished, Text: "nothing left to do"})
	return nil
}

// refresh observes all hosts again.
func (r *Roll) refresh(ctx context.Context) error {
	ob, err := r.Engine.Observe(ctx)
	if err == nil {
		r.seen = ob
	}
	return err
}

// begin records the state of a stage's hosts, unless an earlier run has.
func (r *Roll) begin(ctx context.Context, st plan.Stage) error {
	if len(r.record.Current) > 0 {
		r.Engine.Say("resuming on %s", plan.Hosts(hostsOf(st)))
		return r.store(ctx)
	}
	if err := r.awaitSafe(ctx, st, false); err != nil {
		return err
	}
	r.record.Current = map[model.HostID]observe.BeforeRoll{}
	steps := pending(r.seen)
	for _, id := range hostsOf(st) {
		is, err := r.stateOf(ctx, id)
		if err != nil {
			return err
		}
		r.record.Current[id] = observe.BeforeRoll{BootID: is.boot, Cordoned: r.seen.API.Nodes[id].Cordoned, CgroupV1: r.seen.Facts[id].CgroupV1,
			Working: mustReturn(r.seen, id), Pending: lists.Map(steps[id], func(a plan.About) string { return a.Kind })}
	}

	before, err := r.checker.TakeWithPods(ctx, r.seen, hostsOf(st))
	if err != nil {
		return err
	}
	r.before = before
	r.checker.Store(ctx, r.seen, r.before, hostsOf(st))
	return r.store(ctx)
}

// stopped cordons the nodes of a failed stage, in case they are not, and adds that to the error.
func (r *Roll) stopped(ctx context.Context, ids []model.HostID, cause error) error {
	if errors.As(context.Cause(ctx), new(engine.LockLostError)) {
		return cause
	}
	cordoning, cancel := limits.With(context.WithoutCancel(ctx), 2*limits.Query)
	defer cancel()
	for _, id := range lists.Where(ids, r.isNode) {
		text := fmt.Sprintf("%s stays cordoned", id)
		if err := r.cordon(cordoning, id, true); err != nil {
			text = fmt.Sprintf("could not confirm that %s: %v", text, err)
		}
		if ctx.Err() != nil { // an interruption replaces the error
			r.Engine.Say("%s", text)
		}
		cause = fmt.Errorf("%w\n%s", cause, text)
	}
	if r.Recipe.Name != "" {
		cause = fmt.Errorf("%w\nto go back, %s", cause, r.Recipe.GoBack)
	}
	return StoppedError{cause}
}

// store writes the record to all control plane nodes that responded to the last observation.
func (r *Roll) store(ctx context.Context) error {
	r.record.Serial++
	text, err := json.Marshal(r.record)
	if err != nil {
		return err
	}
	ids := lists.Where(r.seen.LoggedIn(), func(id model.HostID) bool { return r.seen.Have.Hosts[id].Roles.Has(model.ControlPlane) })
	if len(ids) == 0 {
		return errors.New("record the roll: no control plane node could be queried")
	}
	return each(ids, func(id model.HostID) error {
		_, err := r.Hosts[id].WriteFiles(ctx, []host.File{
			{Path: r.seen.Goal.Layout.Own.Roll, Content: text, Mode: 0o600, Secret: true, NoBackup: true}})
		if _, current := r.record.Current[id]; current && len(ids) > 1 && errors.Is(err, host.ErrUnreachable) {
			return nil // an earlier run is rebooting it
		}
		return err
	})
}

// Abandon ends an unfinished roll. It changes no node, and stops no script.
func (o Operation) Abandon(ctx context.Context) error {
	ctx, unlock, err := o.Engine.Lock(ctx, "roll --abandon")
	if err != nil {
		return err
	}
	defer unlock()
	r := &Roll{Operation: o}
	if err := r.refresh(ctx); err != nil {
		return err
	}
	if r.record = r.seen.Roll(); !r.record.Unfinished() {
		r.Engine.Say("no roll is unfinished")
		return nil
	}
	left := r.record.Remaining
	r.record.Remaining = nil
	if err := r.store(ctx); err != nil {
		return err
	}
	r.Engine.Say("abandoned the roll; not done: %s", plan.Hosts(left))
	for _, id := range r.record.InProgress() {
		if r.seen.API.Nodes[id].Unschedulable && !r.record.Current[id].Cordoned {
			r.Engine.Say("%s stays cordoned; once it is repaired, run `kubectl uncordon %[1]s`", id)
		}
		if r.seen.Facts[id].Rolling {
			r.Engine.Say("%s: its script or reboot is still running", id)
		}
	}
	return nil
}

// each calls do for all hosts at once. A failure on one does not interrupt the others.
func each(ids []model.HostID, do func(model.HostID) error) error {
	errs := make([]error, len(ids))
	host.Each(ids, func(i int, id model.HostID) { errs[i] = do(id) })
	return errors.Join(errs...)
}
