package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/run"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/seconds"
)

// work is one run of Apply. Each step starts as soon as it is ready and safe alongside the running ones, without waiting for the rest of
// its stage.
type work struct {
	*Engine
	agreed    agreement
	fails     failures
	done      map[string]int // how often each step has completed
	active    []*running
	stages    int                   // the number of stages in the approved plan
	round     int                   // the number of batches started so far
	looked    time.Time             // when all hosts were last observed
	took      time.Duration         // the duration of the last partial observation
	lost      time.Time             // when etcd lost quorum; zero while it has quorum
	voteless  map[model.HostID]bool // the hosts that were not voters when that was last known
	gaveUp    gaveUp
	rejected  rejections
	lastKnown lastKnown
	steady    steady
	link      link
	leases    leases
	waits     bool // the wait for late components has been announced
	starts    int  // how often the end of the run was put off for a service that was starting

	interim atomic.Pointer[model.Cluster] // see expect; steps read it to choose an API server

	mu    sync.Mutex
	group sync.WaitGroup
	wake  chan struct{} // some step's Do has returned
}

func (w *work) run(ctx context.Context) error {
	p, ob, err := w.Plan(ctx)
	if err != nil {
		return err
	}
	if len(p.Blocked) > 0 {
		return BlockedError{p}
	}
	w.looked = time.Now()
	for sees := atRest; ; {
		if ob, err = w.takeIn(ctx, ob); err != nil {
			return err
		}
		w.expect(ob)
		var next plan.Stage
		holds := w.holds(ob.Have)
		if !holds && !w.risky() {
			next, _ = plan.Next(ob.Have, ob.Goal.Want, w.rules, w.steps()) // end reports the steps that stay refused
		}
		next, gated := w.throughGate(ob, w.sparingKubelets(ob, next))
		switch idle := len(next.Steps) == 0 && len(w.active) == 0; {
		case holds, idle && sees == atRest && w.awaitsStart(ob):
			sees = allNow
			ob, err = w.observeAgain(ctx)
		case idle && sees == atRest && !w.rejected.steps.IsEmpty():
			sees = allNow
			ob, err = w.retryRejected(ctx, ob)
		case idle && sees == atRest && !w.leases.exitBy.IsZero():
			ob, err = w.observeLeaders(ctx)
		case idle && sees == atRest && gated && !ob.Have.QuorumLost():
			ob, err = w.passGate(ctx, ob)
		case idle && sees == atRest:
			return w.end(ob)
		case idle:
			sees = atRest
			ob, err = w.Observe(ctx)
		case sees == someNow && delicate(next):
			sees = allNow
			ob, err = w.eyes.Glance(ctx, false)
		default:
			sees = someNow
			if err = w.begin(ctx, ob, next); err == nil {
				ob, err = w.watch(ctx, ob)
			}
		}
		if err != nil {
			return err
		}
	}
}

// sight is how complete and current an observation is.
type sight int

const (
	someNow sight = iota // some hosts; the data for the others is older
	allNow
	atRest // all hosts, while no step was running
)

// takeIn updates the run's state from an observation, and fills in the observation with what the run already knows.
func (w *work) takeIn(ctx context.Context, ob *observe.Observation) (*observe.Observation, error) {
	ob, err := w.awaitLink(ctx, ob)
	if err != nil {
		return nil, err
	}

	w.identify(ob)
	if ob.Recovering() || voterJoins(ob.Have) { // both interrupt quorum on purpose
		clear(w.steady)
	}
	w.lastKnown.keep(&ob.Have)
	if w.seen != nil {
		w.seen(ob)
	}
	ob, err = w.settle(ctx, ob)
	if err == nil {
		w.gaveUp.leaveOut(&ob.Have)
		ob.Have.Writes.Rejected = w.rejected.steps
		w.lastKnown.keep(&ob.Have)
	}
	return ob, err
}

// voterJoins reports whether a member has been added as a voter, and has yet to start.
func voterJoins(have model.Cluster) bool {
	return have.JoinsAsVoter() &&
		slices.ContainsFunc(have.Critical(), func(id model.HostID) bool { return have.Hosts[id].Etcd.Member.Is(model.Unstarted) })
}

// settle processes the steps that have ended. If one failed, it observes all hosts again, because a host may have been lost.
func (w *work) settle(ctx context.Context, ob *observe.Observation) (*observe.Observation, error) {
	failed, err := w.finish(ctx, ob)
	if err != nil {
		return nil, err
	}
	if failed {
		if err := pause(ctx, time.Second); err != nil {
			return nil, err
		}
		if ob, err = w.glance(ctx); err != nil {
			return nil, err
		}
	}
	return ob, w.quorum(ob)
}

// delicate reports whether a stage could do harm if a host had failed unnoticed.
func delicate(st plan.Stage) bool {
	return st.Risk != plan.Safe || slices.ContainsFunc(st.Steps, func(s plan.Step) bool { return s.About().Exclusive != "" })
}

// stops reports whether a running step temporarily stops a host's control plane, or something that it depends on.
func (w *work) stops(id model.HostID, have model.Cluster) bool {
	serves := have.Only(id)
	serves.Edit(id, func(h *model.Host) { h.Ready, h.Etcd.Healthy = model.Is(true), model.Is(true) })
	return slices.ContainsFunc(w.active, func(r *running) bool {
		half := serves.Clone()
		r.step.Interim(&half)
		return half.Hosts[id] != serves.Hosts[id]
	})
}

func (w *work) steps() []plan.Step {
	return lists.Map(w.active, func(r *running) plan.Step { return r.step })
}

// expect records the worst state that the running steps, and those about to start, can cause.
func (w *work) expect(ob *observe.Observation, starting ...plan.Step) {
	interim := ob.Have.Clone()
	for _, s := range append(w.steps(), starting...) {
		s.Interim(&interim)
	}
	w.interim.Store(&interim)
}

// risky reports whether an unsafe step is running. An observation would show it half done, and so make it look harmless.
func (w *work) risky() bool {
	return slices.ContainsFunc(w.active, func(r *running) bool { return r.risk != plan.Safe })
}

// begin starts the approved steps of a stage.
func (w *work) begin(ctx context.Context, ob *observe.Observation, st plan.Stage) error {
	if len(st.Steps) == 0 {
		return nil
	}
	st, err := w.agreed.approved(ob.Have, st)
	if err != nil {
		return err
	}
	if starts, err := w.enterGates(ctx, ob, st); !starts {
		return err
	}
	ob = ob.Clone() // takeIn may edit the same observation again while the steps run
	w.expect(ob, st.Steps...)
	w.round++
	w.tell(Event{Kind: StageRun, Stage: w.round, Of: max(w.round, w.stages), Text: strings.Join(st.Reasons, "; ")})
	for _, s := range st.Steps {
		a, ok := s.(step.Action)
		if !ok {
			return fmt.Errorf("%s: %s: this step can be planned but is not implemented yet", s.About().Host, s.About().Title)
		}
		r := &running{step: a, about: a.About(), env: w.env(ob, a.About().Host), risk: st.Risk, begun: time.Now(), limit: w.limit(a.About())}
		for v, is := range ob.Facts[r.about.Host].Services {
			r.exits[v], r.looping[v] = is.Restarts, is.CrashLooping
		}
		r.dnsExits = dnsExits(ob)
		r.env.CrashLooping = w.leases.crashLooping(r.about.Host, ob.Facts[r.about.Host])
		r.env.API = w.apiFor(ob, r.about.Host, func() model.Cluster { return *w.interim.Load() })
		r.env.Progress = w.progress(r)
		reports, quiet := context.WithCancel(ctx)
		r.quiet = quiet
		w.group.Go(func() { w.report(reports, r) })
		ctx, drop := context.WithCancelCause(ctx)
		r.drop = drop
		w.active = append(w.active, r)
		w.tell(Event{Kind: StepRun, Step: &r.about, Text: r.about.Title})
		w.group.Go(func() {
			defer drop(nil)
			err := w.do(ctx, r)
			if err == nil {
				r.wait.update(func() { r.wait.applied, r.wait.reason = time.Now(), noEffectYet })
				r.await(ctx)
			}
			if why := (inVainError{}); err != nil && errors.As(context.Cause(ctx), &why) {
				err = why
			}
			w.mu.Lock()
			r.did, r.err = err == nil, err
			w.mu.Unlock()
			select {
			case w.wake <- struct{}{}:
			default:
			}
		})
	}
	return nil
}

// watch waits until something may have changed, and observes the hosts with pending effects. It periodically observes all hosts, in case
// one has failed.
func (w *work) watch(ctx context.Context, ob *observe.Observation) (*observe.Observation, error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-w.wake:
	case <-time.After(max(pollEvery, min(w.took, pollMost))):
	}
	if time.Since(w.looked) > glanceEvery {
		return w.glance(ctx)
	}
	hosts, api := w.awaited(ob)
	if len(hosts) == 0 && !api {
		return ob, nil
	}
	begun := time.Now()
	defer func() { w.took = time.Since(begun) }()
	if len(hosts) == 0 {
		return w.eyes.QueryServers(ctx)
	}
	return w.eyes.Observe(ctx, slices.Collect(maps.Keys(hosts))...)
}

// finish removes the steps that have taken effect or failed from the active list.
func (w *work) finish(ctx context.Context, ob *observe.Observation) (failed bool, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var still []*running
	for _, r := range w.active {
		took := time.Since(r.begun)
		switch {
		case r.did && r.seenMidway(ob):
			r.err = r.giveUp("the change is made, but its host has not been observed since", "")
		case r.did && plan.Done(r.step, ob.Have):
			if w.done[r.about.Key()]++; w.done[r.about.Key()] <= maxDone {
				r.quiet()
				w.rejected.completed(r)
				w.leases.note(r, took)
				w.tell(Event{Kind: StepDone, Step: &r.about, Took: seconds.Seconds(took)})
				continue
			}
			r.err = fmt.Errorf("the change did not persist: it was made %d times in this run and reverted each time", maxDone)
			w.fails[r.about.Key()] = maxFailures // another attempt would not help
		case r.did && r.dnsEnded(ob) != nil:
			r.err, w.fails[r.about.Key()] = r.dnsEnded(ob), maxFailures
		case r.did:
			r.err = cmp.Or(away(r.step, ob.Have), r.ended(ob.Facts[r.about.Host]), r.giveUp(missing(r.step, ob.Have)))
		case r.err == nil && r.waits.Load():
			// A host that the step needs was lost, and a new plan may work around it.
			if err := r.step.Need(ob.Have); errors.As(err, new(plan.UnreachedError)) {
				r.drop(inVainError{err})
			}
		}
		if r.err == nil {
			still = append(still, r)
			continue
		}
		failed = true
		r.quiet()
		if at := model.HostID(host.Unreachable(r.err)); at != "" {
			w.eyes.Disconnected(ctx, at, r.err)
		}
		r.explain(ctx)
		w.tell(Event{Kind: StepFail, Step: &r.about, Took: seconds.Seconds(took), Err: r.err.Error()})
		if w.rejected.take(r) {
			continue
		}
		fatal := w.fails.note(r.about, r.err)
		if w.gaveUp.take(ob.Have, r.about, fatal) {
			continue
		}
		if fatal != nil && err == nil {
			err = fatal
		}
	}
	w.active = still
	return failed, err
}

// maxRestarts is how often a service may exit before the step that started it fails. An API server may exit once or twice while other
// components start.
const maxRestarts = 6

var errCrashLoop = errors.New("has exited")

// ended returns an error if a service that the step started is crash looping. Exits from before the step do not count, since the step is
// meant to fix them.
func (r *running) ended(f inspect.Facts) error {
	run, ok := r.step.(run.Step)
	if !ok {
		return nil
	}
	for _, v := range run.Set {
		if f.Services[v].Restarts < r.exits[v] { // the counter was reset
			r.exits[v] = 0
		} else if r.looping[v] && f.Services[v].Restarts > r.exits[v] {
			r.exits[v], r.looping[v] = f.Services[v].Restarts, false
		}
		if n := f.Services[v].Restarts - r.exits[v]; n >= maxRestarts && f.CrashLooping(v) {
			return fmt.Errorf("%s %w %d times", v, errCrashLoop, n)
		}
	}
	return nil
}

// away returns an error if the step's host has become unreachable.
func away(s plan.Step, have model.Cluster) error {
	if u, is := errors.AsType[plan.UnreachedError](s.Need(have)); is && u.Host == s.About().Host {
		return fmt.Errorf("its host became unreachable before the result could be verified: %w", u)
	}
	return nil
}

// end returns the result of the run once no more steps can start.
func (w *work) end(ob *observe.Observation) error {
	p := plan.Make(ob.Have, ob.Goal.Want, w.rules)
	switch {
	case ob.Have.QuorumLost() && !ob.Recovering():
		return QuorumLostError{ob.Have}
	case len(p.Blocked) > 0:
		return errors.Join(w.gaveUp.err(), BlockedError{p})
	case len(w.gaveUp) > 0:
		return w.gaveUp.err()
	case len(p.Deferred) > 0:
		return DeferredError{p.Deferred}
	case w.underWay:
		return nil
	}
	w.tell(Event{Kind: Finished, Text: "nothing left to do"})
	return nil
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
