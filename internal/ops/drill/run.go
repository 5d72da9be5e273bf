package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/seconds"
	"quorate.dev/quorate/internal/util/wait"
)

// Runner runs drills on one cluster. The caller must hold the cluster lock.
type Runner struct {
	Engine *engine.Engine
	File   *spec.Cluster
	Hosts  map[model.HostID]host.Host
	// For is how long a fault is held; 0 means until the cluster has recovered.
	For          time.Duration
	AcceptOutage bool
	AcceptLoss   []string      // as in apply.Operation
	ReadyTimeout time.Duration // likewise
	Say          func(format string, args ...any)
	Benchmark    *Benchmark // nil for a user's drill

	tried bool // a drill has run
}

// Benchmark extends a drill for use in a lab. A benchmark is never stopped early.
type Benchmark struct {
	// Prepare, if not nil, is called before the probes start, and returns more routes to probe. No prediction or budget applies to them.
	Prepare func([]Fault) ([]Route, error)
	// Hold, if not nil, injects a different fault on the host, calls made, and undoes the fault when ctx ends.
	Hold func(ctx context.Context, host model.HostID, made func()) error
	// MaxWait raises how long clients of a healthy cluster may wait, from one second to at most two thirds of the period examined.
	MaxWait time.Duration
	// Required are more measures whose probes must succeed before a fault is injected.
	Required []Measure
}

const (
	// outageTime is how long to hold a fault from which the cluster cannot recover.
	outageTime = 10 * time.Second
	// healLimit is how long the cluster may take to become healthy again. A machine may take minutes to boot.
	healLimit = 10 * time.Minute
	// aftermath is how long to wait for a healthy cluster between two drills, and for a leader election before one.
	aftermath = 2 * time.Minute
	// settleLimit is how long the probes may take to stabilize before a fault.
	settleLimit = 30 * time.Second
)

// trial is a running drill.
type trial struct {
	*Runner
	*probes
	Drill
	setup  *Setup
	api    *kubeapi.Client // a client for an API server without a fault, if there is one
	begun  time.Duration   // the start of the fault, by the probes' clock
	boots  []Fault         // injected faults that end with a boot
	undone atomic.Bool
}

// Run runs one drill. If ctx ends, it undoes the fault immediately, but still waits for the cluster to recover. After an error, no
// further drill may run. The drill has a verdict if a fault may have been injected.
func (r *Runner) Run(ctx context.Context, name string) (Drill, error) {
	setup, err := r.Survey(ctx)
	// The previous drill's effect on a pod may appear only after the cluster was observed healthy.
	end := time.Now().Add(aftermath)
	for r.tried && err == nil && len(setup.Flaws) > 0 && time.Now().Before(end) && wait.Sleep(ctx, 2*time.Second) {
		setup, err = r.Survey(ctx)
	}
	if err == nil && len(setup.Flaws) == 0 {
		setup.flaw(setup.awaitLeaders(ctx))
		err = ctx.Err()
	}
	if err != nil {
		return Drill{}, err
	}
	d, err := r.admit(setup, name)
	if err != nil {
		return d, err
	}
	change, err := r.review(ctx, setup, d)
	if err != nil {
		return d, err
	}
	awaitBaseline, err := r.noteBaseline(ctx, change, d.faults)
	if err != nil {
		return d, err
	}
	r.tried = true
	d.From = setup.probeHost(d.faults)
	t := &trial{Runner: r, Drill: d, setup: setup, probes: &probes{from: r.Hosts[d.From], epoch: time.Now()}}
	after := context.WithoutCancel(ctx)
	t.ctx, t.cancel = context.WithCancel(after)
	if err := t.prepare(ctx); err != nil {
		_, _ = t.stop(after) // no fault was injected
		_, left := t.undo(after, []model.HostID{d.From})
		return t.Drill, errors.Join(err, left)
	}
	r.Say("%s: probing from %s", name, d.From)
	t.begun, t.At = t.now(), time.Now().UTC()
	stopped := t.inject(ctx)
	unhealed := t.heal(after)
	t.Took = seconds.Seconds(t.now() - t.begun)
	check, unread := t.stop(after)
	if unread == nil {
		t.Writes = &check
	}
	t.conclude()
	t.Lanes = t.timeline(t.begun, t.begun+t.Took.Duration())
	t.Series = lists.Map(slices.Concat(t.lanes, t.extra), func(l lane) *traffic.Series { return l.Series })
	err = errors.Join(stopped, unhealed, unread, check.problem())
	if err == nil {
		err = awaitBaseline()
	}
	t.evaluate(err)
	if unkept := t.api.PutVerdict(after, kubeapi.Verdict{Drill: name, Verdict: t.Verdict, At: t.At}); unkept != nil {
		t.Notes = append(t.Notes, "status will not show this result: "+unkept.Error())
	}
	return t.Drill, err
}

// prepare starts all probes and waits until they succeed.
func (t *trial) prepare(ctx context.Context) error {
	serving := t.setup.Have.Serving()
	api, err := t.Engine.APIOn(ctx, t.setup.Observation, serving[max(0,
		slices.IndexFunc(serving, func(id model.HostID) bool { return !hit(t.faults, id) }))])
	if err != nil {
		return err
	}
	t.api = api
	if t.Benchmark != nil {
		t.maxWait = t.Benchmark.MaxWait
	}
	c, unplaced := placeCanary(ctx, api, t.setup, t.faults)
	if unplaced != nil {
		t.Notes = append(t.Notes, "workloads were not probed: "+unplaced.Error())
	} else {
		t.workloads(t.setup, c)
	}
	var extra []Route
	if t.Benchmark != nil && t.Benchmark.Prepare != nil {
		if extra, err = t.Benchmark.Prepare(t.faults); err != nil {
			return err
		}
	}
	if err := t.routes(t.setup, api, extra); err != nil {
		return err
	}
	if err := t.settle(ctx); err != nil {
		return err
	}
	for _, v := range t.leases {
		t.renewals(api, v)
	}
	if c != nil && t.Figure(PodRecovery) != nil {
		t.repeat(PodRecovery, "all pods ready elsewhere", func(ctx context.Context) error {
			if at := c.readyOn(ctx, api); len(at) < c.replicas || !t.undone.Load() &&
				slices.ContainsFunc(at, func(id model.HostID) bool { return hit(t.faults, id) }) {
				return traffic.ErrSkip
			}
			return nil
		})
	}
	for _, f := range t.faults {
		if err == nil && f.Action == PowerOff {
			err = t.markOff(ctx, f.Host, t.From)
		}
	}
	return cmp.Or(err, ctx.Err())
}

// settle waits until all probes succeed. A Service probe that never does is dropped, because hosts may have no access to that
// Service.
func (t *trial) settle(ctx context.Context) error {
	since := t.now()
	uneasy := func(l lane) bool { return !l.stable(max(since, t.now()-serviceTimeout-time.Second), t.now()) }
	for wait.Sleep(ctx, time.Second) && slices.ContainsFunc(t.lanes, uneasy) && t.now()-since < settleLimit {
	}
	for i, l := range slices.Backward(t.lanes) {
		if t.now()-since < settleLimit || !uneasy(l) {
			continue
		} else if slices.Contains(clients, l.of) || t.Benchmark != nil && slices.Contains(t.Benchmark.Required, l.of) {
			return RefusedError{fmt.Errorf("requests from %s fail or are slow even without a fault (%s); next: quorate doctor", t.From, l.Name)}
		}
		t.Notes = append(t.Notes, fmt.Sprintf("%s was not measured: from %s it fails even without a fault", l.Name, t.From))
		t.lanes = slices.Delete(t.lanes, i, i+1)
	}
	return ctx.Err()
}

// inject injects the faults, monitors the probes, and undoes the faults.
func (t *trial) inject(ctx context.Context) error {
	held, release := context.WithCancel(ctx)
	var holders sync.WaitGroup
	var made atomic.Int32
	errs, ids := make([]error, len(t.faults)), []model.HostID{}
	for i, f := range t.faults {
		holders.Go(func() {
			if errs[i] = t.hold(held, t.setup, f, func() { made.Add(1); t.Say("%s: %s", t.Name, f) }); errs[i] != nil {
				release()
			}
		})
		if !f.endsSSH() {
			ids = append(ids, f.Host)
		} else if !hit(t.faults, t.From) {
			ids = append(ids, t.From)
		}
	}
	for int(made.Load()) < len(t.faults) && wait.Sleep(held, every/10) {
	}
	worse := t.watch(held)
	release()
	t.Held = seconds.Seconds(t.now() - t.begun)
	t.undone.Store(true)
	holders.Wait()
	for i, f := range t.faults {
		if f.endsSSH() && errs[i] == nil {
			t.boots = append(t.boots, f)
		}
	}
	_, err := t.undo(context.WithoutCancel(ctx), model.SetOf(ids...).List())
	if err == nil {
		t.Say("%s: undone after %s; waiting for the cluster to recover", t.Name, Short(t.Held))
	}
	if ctx.Err() != nil {
		worse = errInterrupted
	}
	return errors.Join(append(errs, worse, err)...)
}

var errInterrupted = errors.New("it was interrupted")

// watch returns when the faults have been held long enough, or with an error if an impact far exceeds its prediction.
func (t *trial) watch(ctx context.Context) error {
	const window = traffic.QuietPeriod + serviceTimeout
	made, least := t.now(), window
	if slices.ContainsFunc(t.Figures, func(f Figure) bool { return f.Predicted == 0 }) ||
		slices.ContainsFunc(t.faults, func(f Fault) bool { return f.Action == Stop }) { // a service may be slow to stop
		least = outageTime
	}
	for wait.Sleep(ctx, every) {
		now := t.now()
		t.measure(now)
		for _, f := range t.Figures {
			if t.Benchmark == nil && f.Predicted > 0 && f.Measured != nil && *f.Measured > f.stopsAt() {
				return fmt.Errorf("it was stopped early: %s for %s, against a prediction of %s",
					f.Measure.Title(), Short(*f.Measured), Short(f.Predicted))
			}
		}
		uneasy := slices.DeleteFunc(slices.Clone(t.lanes), func(l lane) bool { return l.stable(max(made+time.Second, now-window), now) })
		over := now-made > least && !slices.ContainsFunc(uneasy, func(l lane) bool { return t.Figure(l.of).Predicted > 0 })
		if now-made >= cmp.Or(t.For, longest) || t.For == 0 && over {
			for _, l := range uneasy {
				f := t.Figure(l.of)
				f.Ongoing = f.Ongoing || f.Predicted == 0 || f.Predicted.Duration() > now-made
			}
			break
		}
	}
	return nil
}

// worst returns the longest gap of each measure in a period.
func (p *probes) worst(from, to time.Duration) map[Measure]seconds.Seconds {
	worst := map[Measure]seconds.Seconds{}
	for _, l := range p.lanes {
		worst[l.of] = max(worst[l.of], seconds.Seconds(l.gap(from, to)))
	}
	return worst
}

func (t *trial) measure(until time.Duration) {
	for m, gap := range t.worst(t.begun, until) {
		t.Figure(m).Measured = &gap
	}
}

// conclude separates the impact of the fault from that of undoing it, because starting processes put load on their hosts and no timeout
// bounds that. A reboot is not undone, so all of it counts as the fault.
func (t *trial) conclude() {
	undone, end := t.begun+t.Held.Duration(), t.begun+t.Took.Duration()
	if slices.ContainsFunc(t.faults, func(f Fault) bool { return f.Action == Reboot }) {
		t.measure(end)
		return
	}
	t.measure(undone)
	for m, gap := range t.worst(undone, end) {
		f := t.Figure(m)
		f.Returning = &gap
		f.Ongoing = f.Ongoing || f.Predicted > t.Held && (t.Held-*f.Measured).Duration() < time.Second // lasted the whole fault
	}
}

// unstable returns the lanes with recent failures or long waits.
func (p *probes) unstable() []lane {
	return slices.DeleteFunc(slices.Clone(p.lanes), func(l lane) bool { return l.stable(p.now()-traffic.QuietPeriod, p.now()) })
}

// heal waits until the cluster is healthy, the affected hosts have booted, and all probes succeed.
func (t *trial) heal(ctx context.Context) error {
	for since, reported := time.Now(), time.Now(); ; time.Sleep(2 * time.Second) {
		// Observing loads the hosts and would distort the measurement, so wait for the probes first, up to a limit.
		for end := time.Now().Add(outageTime); len(t.unstable()) > 0 && time.Now().Before(end); {
			time.Sleep(every)
		}
		setup, err := t.Survey(ctx)
		if err != nil {
			return err
		}
		for _, f := range t.boots {
			if setup.HostInfos[f.Host].Boot != t.setup.HostInfos[f.Host].Boot {
				continue
			} else if f.Action == PowerOff && len(setup.Flaws) == 0 {
				return fmt.Errorf("%s has not rebooted: spec.drills.power.off did not power it off", f.Host)
			}
			setup.flaw(fmt.Errorf("%s has not booted yet", f.Host))
		}
		deposed := setup.deposed(t.setup)
		if time.Since(since) < aftermath {
			setup.Flaws = append(setup.Flaws, deposed...)
		}
		for _, l := range t.unstable() {
			setup.flaw(errors.New(l.of.Title()))
		}
		switch {
		case len(setup.Flaws) == 0:
			t.Notes, t.Crowded = append(t.Notes, deposed...), setup.cpuPressure(t.setup)
			return nil
		case time.Since(since) > healLimit:
			return fmt.Errorf("the cluster was not observed healthy within %s: %s; next: quorate doctor", seconds.Seconds(healLimit),
				strings.Join(slices.Compact(setup.Flaws), "; "))
		case time.Since(reported) > 20*time.Second:
			reported = time.Now()
			t.Say("%s: still waiting: %s", t.Name, setup.Flaws[0])
		}
	}
}
