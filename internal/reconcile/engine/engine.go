package engine

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/revision"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/transfer"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/collect"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/util/seconds"
)

// Engine works on one cluster.
type Engine struct {
	Events func(Event) // called one at a time
	// DrainTime is the timeout for draining a host; with ForceDrain, the run continues despite remaining pods.
	DrainTime  time.Duration
	ForceDrain bool
	// Reboots means that hosts reboot under the lock. If a host's maintenance timer then gets its lock first, the run is not stopped.
	Reboots bool
	// Source is where the cluster file came from. It is stored with the file.
	Source revision.Source
	Gates  []*Gate // in the order in which hosts pass them

	observer collect.Observer
	eyes     observer // the observer, behind an interface for tests
	rules    []plan.Rule
	run      string
	underWay bool // the current target is an intermediate version
	depot    transfer.Distributor
	seen     func(*observe.Observation) // if not nil, it receives every observation during Apply
	id       atomic.Pointer[string]
	last     atomic.Pointer[observe.Observation]
	mu       sync.Mutex

	keep    func(*spec.Cluster, goal.Artifacts) // see KeepVersions
	written *Target                             // the goal that KeepVersions has replaced
}

// observer is the source of observations: real hosts, or a simulation.
type observer interface {
	Observe(context.Context, ...model.HostID) (*observe.Observation, error)
	Glance(ctx context.Context, hurry bool) (*observe.Observation, error)
	QueryServers(context.Context) (*observe.Observation, error)
	Disconnected(context.Context, model.HostID, error)
}

// DrainTime is the default timeout for a drain.
const DrainTime = 5 * time.Minute

// New returns an engine for the cluster in file, which reaches the hosts over the given connections.
func New(file *spec.Cluster, arts goal.Artifacts, hosts map[model.HostID]host.Host) *Engine {
	e := &Engine{observer: collect.Observer{File: file, Artifacts: arts, Hosts: hosts}, rules: step.Rules(), run: rand.Text()[:8],
		DrainTime: DrainTime}
	e.eyes, e.depot.Port = &e.observer, layout.Quorate().HandoverPort
	return e
}

// SetArtifacts provides the artifacts that Apply uploads to hosts; planning only needs their names. Call it before
// Apply.
func (e *Engine) SetArtifacts(arts goal.Artifacts) { e.observer.SetGoal(e.observer.File, arts) }

// SetConnector sets how to reach hosts that the cluster still tracks but that are no longer in the file.
func (e *Engine) SetConnector(connect func(kubeapi.Departed) host.Host) { e.observer.Connect = connect }

// OnSlowHosts sets a callback that receives the hosts that delay the first observation, and their timeout.
func (e *Engine) OnSlowHosts(say func(hosts []model.HostID, most time.Duration)) {
	e.observer.Waits = say
}

// LeaveOut defers all steps on some workers, in ob and in every later observation.
func (e *Engine) LeaveOut(ob *observe.Observation, reasons map[model.HostID]string) {
	e.observer.LeftOut = reasons
	ob.LeaveOut(reasons)
}

// RunID returns the ID of this run in events.
func (e *Engine) RunID() string { return e.run }

// ClusterID distinguishes clusters with the same name. It is "" until a host that holds the keys has been
// observed.
func (e *Engine) ClusterID() string {
	if id := e.id.Load(); id != nil {
		return *id
	}
	return ""
}

// identify records the ID of the observed cluster.
func (e *Engine) identify(ob *observe.Observation) {
	if ob.Shared != nil {
		e.id.Store(new(ob.Shared.ClusterID()))
	}
}

// Observe observes all hosts.
func (e *Engine) Observe(ctx context.Context) (*observe.Observation, error) {
	start := time.Now()
	ob, err := e.eyes.Observe(ctx)
	if err == nil && e.keep != nil {
		ob, err = e.keepVersions(ctx, ob)
	}
	if err == nil {
		e.identify(ob)
		e.last.Store(ob)
		e.tell(Event{Kind: Observing, Took: seconds.Seconds(time.Since(start)), Text: fmt.Sprintf("observed %d hosts", len(ob.Facts))})
	}
	return ob, err
}

// LastObserved returns the latest result of Observe. After a successful Apply, that is the final state of all hosts.
func (e *Engine) LastObserved() *observe.Observation { return e.last.Load() }

// Plan observes the hosts and plans the changes that make them match the file.
func (e *Engine) Plan(ctx context.Context) (plan.Plan, *observe.Observation, error) {
	ob, err := e.Observe(ctx)
	if err != nil {
		return plan.Plan{}, nil, err
	}
	p := plan.Make(ob.Have, ob.Goal.Want, e.rules)
	p.Blocked = append(p.Blocked, e.unable(ctx, ob, p)...)
	return p, ob, nil
}

// PlanWith plans with one more rule, which Apply then follows too.
func (e *Engine) PlanWith(ob *observe.Observation, extra plan.Rule) plan.Plan {
	e.rules = append(step.Rules(), extra)
	return plan.Make(ob.Have, ob.Goal.Want, e.rules)
}

// BlockedError is a plan that must not start or continue.
type BlockedError struct{ Plan plan.Plan }

func (b BlockedError) Error() string {
	// The reasons say what to do; the plan lists the blocked steps.
	return "blocked: nothing will start until you resolve this:\n  " + strings.Join(plan.Reasons(b.Plan.Blocked), "\n  ")
}

// DeferredError means that everything is done except the steps that wait for unreachable hosts.
type DeferredError struct{ Steps []plan.Refused }

func (d DeferredError) Error() string {
	seen := map[model.HostID]bool{}
	var first []plan.Refused
	for _, r := range d.Steps {
		if !seen[r.Step.Host] {
			first = append(first, r)
		}
		seen[r.Step.Host] = true
	}
	names := "\n  " + strings.Join(plan.Reasons(first), "\n  ") // steps on several hosts may wait for the same one
	if !d.Unreached() {
		return "The cluster is up. Remaining steps are waiting for this:" + names
	}
	return "The cluster is up. Remaining steps are waiting for unreachable hosts:" + names
}

// Unreached reports whether some deferred steps wait for unreachable hosts.
func (d DeferredError) Unreached() bool {
	return slices.ContainsFunc(d.Steps, func(r plan.Refused) bool {
		away, is := errors.AsType[plan.UnreachedError](r.Err)
		return is && !away.Barred
	})
}

// Missed reports whether the cluster also sees all the unreachable hosts as missing, and they are still in the file.
func (d DeferredError) Missed() bool {
	return !slices.ContainsFunc(d.Steps, func(r plan.Refused) bool {
		away, is := errors.AsType[plan.UnreachedError](r.Err)
		return is && (!away.Missed || away.Left)
	})
}

// NotApprovedError is a step that has become riskier than what was approved.
type NotApprovedError struct {
	Stage plan.Stage
	Step  plan.About
}

func (n NotApprovedError) Error() string {
	return fmt.Sprintf("%s: %s is now riskier than the plan you approved (%s), so it was not started. "+
		"Review `quorate plan`, then apply again.",
		n.Step.Host, n.Step.Title, strings.Join(n.Stage.Reasons, "; "))
}

// Apply runs until nothing is left to do. Every step comes from a fresh plan based on a fresh observation.
// approved is the plan that the operator confirmed: no step is taken that is riskier, or irreversible and
// not in it.
func (e *Engine) Apply(ctx context.Context, approved plan.Plan) error {
	ctx, cancel := context.WithCancel(ctx)
	w := &work{Engine: e, agreed: consent(approved), fails: failures{}, done: map[string]int{}, gaveUp: gaveUp{}, lastKnown: newLastKnown(),
		steady: steady{}, wake: make(chan struct{}, 1), stages: len(approved.Stages)}
	defer func() { cancel(); w.group.Wait() }()
	return w.run(ctx)
}

// agreement records the steps and risks that the operator approved.
type agreement struct {
	steps map[string]plan.Risk // the approved risk, by step key
	// exposed counts the approved exposed steps by kind, because the approval does not cover which of two learners is promoted first.
	exposed map[string]int
	given   map[string]bool // the steps already deducted from exposed
}

func consent(p plan.Plan) agreement {
	a := agreement{map[string]plan.Risk{}, map[string]int{}, map[string]bool{}}
	for _, st := range p.Stages {
		for _, s := range st.Steps {
			about := s.About()
			if st.Risk == plan.Exposed {
				a.exposed[about.Kind]++
			}
			if r, ok := a.steps[about.Key()]; !ok || st.Risk > r {
				a.steps[about.Key()] = st.Risk
			}
		}
	}
	return a
}

// approved returns the part of a stage that may start. An unplanned step, such as starting a controller that lost its lease, can share a
// stage with an exposed one. If it is safe by itself, it runs first and alone.
func (a agreement) approved(have model.Cluster, st plan.Stage) (plan.Stage, error) {
	for _, s := range st.Steps {
		if a.covers(s.About(), st.Risk) {
			continue
		}
		if len(st.Steps) > 1 {
			if alone := plan.Alone(have, s); alone.Risk == plan.Safe && a.covers(s.About(), plan.Safe) {
				return alone, nil
			}
		}
		return plan.Stage{}, NotApprovedError{st, s.About()}
	}
	return st, nil
}

func (a agreement) covers(s plan.About, r plan.Risk) bool {
	if r == plan.Safe && !s.Irreversible {
		return true
	}
	was, known := a.steps[s.Key()]
	if !known || r != plan.Exposed || a.given[s.Key()] {
		return known && (was >= r || a.given[s.Key()])
	}
	if a.exposed[s.Kind] == 0 {
		return was >= r
	}
	a.exposed[s.Kind]--
	a.given[s.Key()] = true
	return true
}

// failures counts the failures of each step. The third one ends the run.
type failures map[string]int

const maxFailures = 3

// maxDone is how often a step may complete in one run. A step that must be repeated more often, such as starting a service that keeps
// exiting, has failed.
const maxDone = 5

// FailedError is a step that failed too often.
type FailedError struct {
	Step plan.About
	Err  error
}

func (f FailedError) Error() string {
	return fmt.Sprintf("%s: %s: %v", f.Step.Host, f.Step.Title, f.Err)
}
func (f FailedError) Unwrap() error { return f.Err }

// note counts a failure, and returns an error if the run must end.
func (f failures) note(about plan.About, err error) error {
	key := about.Key()
	f[key]++
	if f[key] >= maxFailures || errors.Is(err, context.Canceled) || errors.Is(err, remote.ErrBlocked) || errors.As(err, new(finalError)) {
		return FailedError{about, err}
	}
	return nil
}

// KeepKeys lets removed hosts keep their copies of the cluster's keys.
func (e *Engine) KeepKeys(keep bool) { e.observer.KeepKeys = keep }
