package roll

import (
	"context"
	"errors"
	"fmt"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/seconds"
	"quorate.dev/quorate/internal/util/wait"
)

const (
	pollEvery   = 500 * time.Millisecond
	reportEvery = 15 * time.Second
	// settleTime is how long a problem may last before it stops the roll.
	settleTime = 30 * time.Second
)

// poll repeats a check until it passes, and returns its last error after the timeout. waiting, if not nil, receives the earlier ones.
func poll(ctx context.Context, timeout time.Duration, waiting func(error), check func() error) error {
	for end := time.Now().Add(timeout); ; {
		err := check()
		if err == nil || time.Now().After(end) || !wait.Sleep(ctx, pollEvery) {
			return err
		}
		if waiting != nil {
			waiting(err)
		}
	}
}

// observeUntil is like poll, with a new observation after each failure.
func (r *Roll) observeUntil(ctx context.Context, timeout time.Duration, waiting func(error), check func() error) error {
	if check() == nil {
		return nil
	}
	return poll(ctx, timeout, waiting, func() error {
		if err := r.refresh(ctx); err != nil {
			return err
		}
		return check()
	})
}

// report calls do, and emits the events of a step for each host.
func (r *Roll) report(kind, title string, ids []model.HostID, do func(waiting func(error)) error) error {
	begun, told := time.Now(), time.Now()
	tell := func(ev engine.Event) {
		if told = time.Now(); ev.Kind != engine.StepRun {
			ev.Took = seconds.Seconds(time.Since(begun))
		}
		for _, id := range ids {
			ev.Step = &plan.About{Kind: kind, Host: id, Title: title}
			r.Engine.Tell(ev)
		}
	}
	tell(engine.Event{Kind: engine.StepRun})
	err := do(func(why error) {
		if time.Since(told) > reportEvery {
			tell(engine.Event{Kind: engine.Waiting, Text: why.Error()})
		}
	})
	if err != nil {
		tell(engine.Event{Kind: engine.StepFail, Err: err.Error()})
		return engine.FailedError{Step: plan.About{Kind: kind, Host: model.HostID(plan.Hosts(ids)), Title: title}, Err: err}
	}
	tell(engine.Event{Kind: engine.StepDone})
	return nil
}

// probed calls do, while the API is probed from a host that is not among ids.
func (r *Roll) probed(ctx context.Context, ids []model.HostID, do func() error) error {
	if r.Probe == nil {
		return do()
	}
	p, err := r.Engine.Probe(ctx, r.seen, ids...)
	if err != nil {
		return fmt.Errorf("--probe: %w", err)
	}
	if p.Waits() {
		r.Engine.Say("warning: not probing during %s, because no other host has a route to probe through", plan.Hosts(ids))
		return do()
	}
	failed := do()
	part, err := p.Stop(context.WithoutCancel(ctx))
	r.Probe.Add(part)
	return errors.Join(failed, err)
}
