package roll

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/wait"
)

// batch takes the hosts of a stage through all phases. What an earlier run has done is read from the hosts, and skipped.
func (r *Roll) batch(ctx context.Context, st plan.Stage) error {
	ids := hostsOf(st)
	unshared := *r // verifying one host replaces the observation while the others are still being changed
	change := func(id model.HostID) error { return unshared.change(ctx, st, id) }
	if err := asTheyFinish(ids, change, func(done []model.HostID) error { return r.returnToService(ctx, done) }); err != nil {
		return err
	}
	if err := r.compare(ctx, ids); err != nil {
		return err
	}

	if r.Gate.Command == "" {
		return nil
	}
	for _, id := range ids { // after the uncordon, because storage may rebuild its replicas only on a schedulable node
		if err := r.report("check", "check", one(id), func(func(error)) error {
			return r.Gate.Check(ctx, r.seen, r.Hosts, id, func(why string) { r.Engine.Say("%s: waiting for the check: %s", id, why) })
		}); err != nil {
			return err
		}
	}
	return nil
}

// asTheyFinish changes all hosts at once, and passes those that are done to then, one call at a time. No host waits for the whole batch,
// because a disruption budget may hold up one drain until the replica on another node is back.
func asTheyFinish(ids []model.HostID, change func(model.HostID) error, then func([]model.HostID) error) error {
	changed := make(chan model.HostID, len(ids))
	var failed error
	go func() {
		defer close(changed)
		failed = each(ids, func(id model.HostID) error {
			err := change(id)
			if err == nil {
				changed <- id
			}
			return err
		})
	}()

	var errs []error
	for id := range changed {
		done := one(id)
		for len(changed) > 0 {
			done = append(done, <-changed)
		}
		errs = append(errs, then(lists.Set(done)))
	}
	return errors.Join(failed, errors.Join(errs...))
}

// returnToService verifies hosts and uncordons them.
func (r *Roll) returnToService(ctx context.Context, ids []model.HostID) error {
	if err := r.report("verify", "verify", ids, func(waiting func(error)) error { return r.verify(ctx, ids, waiting) }); err != nil {
		return err
	}
	for _, id := range lists.Where(ids, r.isNode) {
		if r.record.Current[id].Cordoned {
			r.Engine.Say("%s was cordoned before the roll, and stays cordoned", id)
		} else if err := r.report("uncordon", "uncordon", one(id), func(func(error)) error { return r.cordon(ctx, id, false) }); err != nil {
			return err
		}
	}
	return nil
}

func one(id model.HostID) []model.HostID { return []model.HostID{id} }

// change drains a host, runs the script and reboots the host, as far as that is still to do.
func (r *Roll) change(ctx context.Context, st plan.Stage, id model.HostID) error {
	is, err := r.stateOf(ctx, id)
	if err != nil || is.running {
		err = r.report("wait", "wait for the host", one(id), func(waiting func(error)) (err error) {
			is, err = r.awaitIdle(ctx, id, waiting)
			return err
		})
	}
	if err != nil {
		return err
	}
	runs := r.hasScript() && (is.attempts == 0 || r.Retry && is.status != "0")
	if runs {
		if err := r.Recipe.Prepare(ctx, r.env(id), r.Fetcher); err != nil {
			return err
		}
		if err := r.vacate(ctx, st, id, is); err != nil {
			return err
		}
		err = r.report("script", r.scriptTitle(), one(id), func(waiting func(error)) (err error) {
			is, err = r.runScript(ctx, id, is.attempts+1, waiting)
			return err
		})
	} else if r.hasScript() {
		r.Engine.Say("%s: the script has already run, and is not run again", id)
		if err = r.result(ctx, id, is); err != nil {
			err = fmt.Errorf("%s: %w", id, err)
		}
	}
	if err != nil || !is.rebootDue(r.Reboot, r.record.Current[id].BootID) {
		return err
	}
	if runs {
		err = r.recheck(ctx, st, id)
	} else {
		err = r.vacate(ctx, st, id, is)
	}
	if err != nil {
		return err
	}
	return r.report("reboot", "reboot", one(id), func(waiting func(error)) error {
		if err := r.wouldComeBack(ctx, id); err != nil {
			return err
		}
		return r.reboot(ctx, id, is.boot, waiting)
	})
}

// vacate cordons and drains a node. If an earlier attempt has broken the only API server, the next one must be able to run without it.
func (r *Roll) vacate(ctx context.Context, st plan.Stage, id model.HostID, is state) error {
	if !r.isNode(id) || is.attempts > 0 && len(r.seen.Have.Serving()) == 0 {
		return r.recheck(ctx, st, id)
	}
	kind := "drain"
	if !r.seen.Have.PodsCanMove(id) {
		kind = "cordon"
	}
	err := r.report(kind, kind, one(id), func(waiting func(error)) error {
		if err := r.cordon(ctx, id, true); err != nil || kind == "cordon" {
			return err
		}
		for e := r.env(id); ; {
			switch err := drainOf(id).Do(ctx, e); {
			case err == nil:
				return r.cordon(ctx, id, true) // removes the drain's annotations
			case errors.Is(err, remote.ErrBlocked), !errors.Is(err, remote.ErrNotYet) && time.Now().After(e.Drain.Until),
				!wait.Sleep(ctx, pollEvery):
				return err
			default:
				waiting(err)
			}
		}
	})
	if err != nil {
		return err
	}
	return r.recheck(ctx, st, id)
}

// recheck assesses the risk again before a host that others depend on goes down, because drains and scripts take time.
func (r *Roll) recheck(ctx context.Context, st plan.Stage, id model.HostID) error {
	if len(hostsOf(st)) > 1 || !r.seen.Have.IsCritical(id) {
		return nil
	}
	if err := r.refresh(ctx); err != nil {
		return err
	}
	return r.awaitSafe(ctx, st, true)
}

// awaitSafe waits briefly until the hosts of a stage may go down. Those that have begun may be broken themselves.
func (r *Roll) awaitSafe(ctx context.Context, st plan.Stage, begun bool) error {
	return r.observeUntil(ctx, settleTime, nil, func() error { return r.mayGoDown(st, begun) })
}

func (r *Roll) mayGoDown(st plan.Stage, begun bool) error {
	for _, id := range hostsOf(st) {
		t, c := r.turn(id), r.seen.Have
		err := t.othersServe(c)
		if !begun {
			err = cmp.Or(t.Need(c), r.seen.API.Err, lostWorker(r.Change.Plan().Have, c))
		}
		if now := plan.Alone(c, t); err == nil && now.AddsOutage(st) {
			err = fmt.Errorf("it is now riskier than the plan you approved (%s)", strings.Join(now.Reasons, "; "))
		}
		if err != nil {
			return engine.BlockedError{Plan: plan.Plan{Have: c, Blocked: []plan.Refused{{Step: t.About(), Err: err}}}}
		}
	}
	return nil
}

// lostWorker returns an error if a worker that the plan counted on to take pods is no longer Ready.
func lostWorker(planned, now model.Cluster) error {
	for _, id := range planned.IDs() {
		if h := planned.Hosts[id]; h.Roles.Has(model.Worker) && h.Node.Ready.Is(true) && now.Hosts[id].Node.Ready.Is(false) {
			return fmt.Errorf("%s is no longer Ready; run `quorate doctor`", id)
		}
	}
	return nil
}

// cordon sets whether a node is unschedulable. It prefers the API servers of other hosts, because this one may be down.
func (r *Roll) cordon(ctx context.Context, id model.HostID, is bool) error {
	through := append(lists.Without(r.seen.Have.Serving(), one(id)), id)[0]
	api, err := r.env(through).API(ctx)
	if err != nil {
		return err
	}
	return poll(ctx, settleTime, nil, func() error { return api.SetUnschedulable(ctx, string(id), is) })
}

func (r *Roll) isNode(id model.HostID) bool { return r.seen.Have.Hosts[id].Roles.Node() }

func (r *Roll) env(id model.HostID) remote.Env { return r.Engine.EnvOn(r.seen, id) }
