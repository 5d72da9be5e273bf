package collect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/limits"
)

// patience is how long a partial observation waits, so that one unresponsive host does not delay the others. A late response is used in
// the next observation.
const patience = 2 * time.Second

// waiting is how long an observation waits for hosts. Zero means until they respond or fail.
type waiting struct {
	all     time.Duration // for any host
	workers time.Duration // for hosts whose loss cannot harm the control plane
}

// workerPatience is how long an observation of all hosts waits for a worker while steps are running. A worker must not be able to delay
// the control plane by responding slowly.
const workerPatience = 4 * time.Second

// ReportSlowAfter is how long the first observation waits before it reports which hosts are slow.
const ReportSlowAfter = 5 * time.Second

// retryEvery is the pause between attempts to reach an unreachable host.
const retryEvery = 2 * time.Second

// probe inspects hosts in parallel, with at most one probe per host at a time, and waits for those that are not known to be unreachable.
func (o *Observer) probe(ctx context.Context, probeGoal *goal.Goal, ids []model.HostID, wait waiting) {
	var fresh, overdue, others []chan struct{}
	o.mu.Lock()
	o.probeGoal = probeGoal
	first := o.facts == nil
	if first {
		o.facts, o.probing, o.retrying = map[model.HostID]inspect.Facts{}, map[model.HostID]chan struct{}{}, map[model.HostID]bool{}
	}
	for _, id := range ids {
		if o.Hosts[id] == nil || o.retrying[id] {
			continue // not connected, or being retried in the background
		}
		end, busy := o.probing[id]
		if busy {
			overdue = append(overdue, end)
			continue
		}
		if wait.all > 0 {
			wait.all = max(wait.all, o.usual(id))
		}
		if end := o.startProbe(ctx, probeGoal, id); wait.workers > 0 && o.harmless(id) {
			others = append(others, end)
		} else {
			fresh = append(fresh, end)
		}
	}
	o.mu.Unlock()
	var done <-chan time.Time
	if wait.workers > 0 {
		defer await(others, time.After(wait.workers))
	}
	if wait.all == 0 {
		fresh = append(fresh, overdue...)
	} else {
		// Wait for hosts that are already overdue only if there are no others.
		if len(fresh) == 0 {
			fresh = overdue
		}
		done = time.After(wait.all)
	}
	if first && done == nil && o.Waits != nil && isSlow(ctx, fresh) {
		if late, most := o.pendingProbes(); len(late) > 0 {
			o.Waits(late, most)
		}
	}
	await(fresh, done)
}

// isSlow reports whether some probes take longer than ReportSlowAfter, not counting the time for prompts.
func isSlow(ctx context.Context, ends []chan struct{}) bool {
	for begun := limits.Now(); ctx.Err() == nil; {
		left := ReportSlowAfter - limits.Since(begun)
		if left <= 0 {
			return true
		}
		if await(ends, time.After(max(left, 10*time.Millisecond))) {
			break
		}
	}
	return false
}

// usual returns how long a control plane host may take before it is late, based on its last response time. etcd and the API server on a
// late host are not queried, so with a fixed limit a slow machine would never be seen serving. The caller must hold the mutex.
func (o *Observer) usual(id model.HostID) time.Duration {
	if f := o.facts[id]; f.Err == nil && !o.harmless(id) {
		return min(2*f.Took, limits.Stretch(limits.SlowProbe))
	}
	return 0
}

// await waits for all of ends to close. It returns false if done fires first.
func await(ends []chan struct{}, done <-chan time.Time) bool {
	for _, end := range ends {
		select {
		case <-end:
		case <-done:
			return false
		}
	}
	return true
}

// pendingProbes returns the hosts whose probes are still running, sorted, and their timeout.
func (o *Observer) pendingProbes() ([]model.HostID, time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Sorted(maps.Keys(o.probing)), limits.Stretch(inspect.Limit(o.slowest))
}

// harmless reports whether losing a host cannot affect etcd or an API server: it is a worker, was previously observed to have neither,
// and is not an etcd member. The caller must hold the mutex.
func (o *Observer) harmless(id model.HostID) bool {
	h, named := o.File.Host(string(id))
	f, seen := o.facts[id]
	return named && seen && !h.Has(spec.RoleControlPlane) && !h.Has(spec.RoleEtcd) && !o.members[id] &&
		!f.Data && !f.Services[model.Etcd].Installed && !f.Services[model.APIServer].Installed
}

// warm starts connecting to hosts before the first observation, while the goal is being computed.
func (o *Observer) warm(ctx context.Context, ids []model.HostID) {
	o.mu.Lock()
	first := o.facts == nil
	o.mu.Unlock()
	if !first {
		return
	}
	for _, in := range o.File.SSHHosts() {
		if id := model.HostID(in.Name); o.Hosts[id] != nil && slices.Contains(ids, id) {
			host.Warm(ctx, o.Hosts[id])
		}
	}
}

// startProbe starts a probe of a host, and returns a channel that is closed when it ends. The caller must hold the mutex.
func (o *Observer) startProbe(ctx context.Context, probeGoal *goal.Goal, id model.HostID) chan struct{} {
	end, h, limit := make(chan struct{}), o.Hosts[id], inspect.Limit(o.slowest)
	o.probing[id] = end
	go func() {
		f := o.unlessOthersAreFaster(ctx, func(ctx context.Context) inspect.Facts { return inspect.Probe(ctx, h, probeGoal, id, limit) })
		o.mu.Lock()
		defer o.mu.Unlock()
		delete(o.probing, id)
		close(end)
		if o.retrying[id] {
			return // it has become unreachable, and is being retried
		}
		o.note(id, f)
		if unresponsive(f.Err) && ctx.Err() == nil {
			o.retry(ctx, h, probeGoal, id)
		}
	}()
	return end
}

// unlessOthersAreFaster cancels a probe that has made no progress for limits.Probe, if control plane nodes have responded by then, and
// were fast.
func (o *Observer) unlessOthersAreFaster(ctx context.Context, probe func(context.Context) inspect.Facts) inspect.Facts {
	own, giveUp := context.WithCancel(ctx)
	defer giveUp()
	stalled, cancel := limits.Idle(ctx, limits.Probe)
	defer cancel()
	defer context.AfterFunc(stalled, func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		if inspect.Limit(o.slowest) == limits.Probe {
			giveUp()
		}
	})()

	f := probe(limits.OnProgress(own, func() { limits.Progressed(stalled) }))
	if f.Err != nil && own.Err() != nil && ctx.Err() == nil {
		sudo := errors.Is(f.Err, host.ErrSlowSudo)
		f.Err = fmt.Errorf("no response within %s: %w", limits.Stretch(limits.Probe), limits.WithHint(context.DeadlineExceeded))
		if sudo {
			f.Err = fmt.Errorf("%w; %w", f.Err, host.ErrSlowSudo)
		}
	}
	return f
}

// unresponsive reports whether a host did not respond at all. One that rejects the login is not retried, because that could trigger a
// lockout.
func unresponsive(err error) bool {
	return errors.Is(err, host.ErrUnreachable) || errors.Is(err, context.DeadlineExceeded)
}

// retry retries a host in the background until it responds or ctx ends. The caller must hold the mutex.
func (o *Observer) retry(ctx context.Context, h host.Host, probeGoal *goal.Goal, id model.HostID) {
	o.retrying[id] = true
	limit := inspect.Limit(o.slowest)
	go func() {
		for {
			select {
			case <-ctx.Done():
			case <-time.After(retryEvery):
			}
			f := inspect.Probe(ctx, h, probeGoal, id, limit)
			o.mu.Lock()
			if ctx.Err() != nil {
				// The next observation probes the host itself.
				delete(o.retrying, id)
				o.mu.Unlock()
				return
			}
			o.note(id, f)
			if !unresponsive(f.Err) {
				delete(o.retrying, id)
				o.mu.Unlock()
				return
			}
			o.mu.Unlock()
		}
	}()
}

// note records the facts about a host. An unreachable host keeps its previous traits, because the desired state of other hosts depends on
// them.
func (o *Observer) note(id model.HostID, f inspect.Facts) {
	if was := o.facts[id]; f.Err != nil {
		f.Files, f.Links, f.SELinux, f.Systemd = was.Files, was.Links, was.SELinux, was.Systemd
		f.CgroupV1, f.ReadOnlyUsr, f.ResolvConf, f.Conflist = was.CgroupV1, was.ReadOnlyUsr, was.ResolvConf, was.Conflist
	} else if h, named := o.File.Host(string(id)); named && h.Has(spec.RoleControlPlane) { // workers cannot raise the timeout
		o.slowest = max(o.slowest, f.Took, time.Nanosecond) // zero means that none has responded
	}
	o.facts[id] = f
}

// Disconnected records that a step could not reach a host. The host counts as unreachable at once, and is retried in the background.
func (o *Observer) Disconnected(ctx context.Context, id model.HostID, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.Hosts[id] == nil || o.facts == nil || o.retrying[id] {
		return
	}
	o.note(id, inspect.Facts{Err: err})
	if _, busy := o.probing[id]; !busy {
		o.startProbe(ctx, o.probeGoal, id)
	}
}

// Reconnecting reports whether a host is unreachable and being retried in the background.
func (o *Observer) Reconnecting(id model.HostID) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.retrying[id]
}
