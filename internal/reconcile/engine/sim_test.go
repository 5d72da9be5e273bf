package engine

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
)

// world is a simulated cluster in which steps take time, fail, and lose their hosts. As with real hosts, the engine's view of it is
// partial and delayed.
type world struct {
	mu    sync.Mutex
	truth model.Cluster
	want  model.Cluster
	seen  model.Cluster // as last observed
	r     *rand.Rand
	dead  map[model.HostID]bool
	alone map[string]string // the running step for each exclusive resource
	wrong []string

	fails  int          // one in this many steps fails
	broken model.HostID // every step on this host fails
	cutAt  int          // a host loses power before the step with this number; 0 for never
	cut    model.HostID // that host
	steady bool         // nothing is lost and no outage was approved, so it must keep serving
	served bool         // it was serving when the apply began

	webhookDown func() bool // whether writes to the API are rejected; may be nil

	late  func(*model.Cluster) // makes something unresponsive for a while
	until time.Time
	facts map[model.HostID]inspect.Facts // observed during that time
}

func (w *world) rules() (out []plan.Rule) {
	for _, rule := range step.Rules() {
		out = append(out, func(have, want model.Cluster) (steps []plan.Step) {
			for _, s := range rule(have, want) {
				steps = append(steps, paperStep{s, w})
			}
			return steps
		})
	}
	return out
}

// paperStep is a step whose Do acts on the simulated world.
type paperStep struct {
	plan.Step
	w *world
}

func (s paperStep) Do(ctx context.Context, _ remote.Env) error { return s.w.do(ctx, s.Step) }

func (w *world) do(ctx context.Context, s plan.Step) error {
	a := s.About()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.cutAt--; w.cutAt == 0 {
		w.dead[w.cut] = true
	}
	if w.dead[a.Host] && reaches(a) {
		return fmt.Errorf("%s is dead", a.Host)
	}
	if w.broken == a.Host {
		return errors.New("it fails there")
	}
	if a.ChangesObjects && w.webhookDown != nil && w.webhookDown() {
		return errors.New(`Internal error occurred: failed calling webhook "policy.example.com"`)
	}
	if a.Kind == "add-learner" && !w.whole() {
		return remote.ErrNotYet
	}
	if by := w.alone[a.Exclusive]; a.Exclusive != "" && by != "" {
		w.wrong = append(w.wrong, fmt.Sprintf("%s beside %s", a.Key(), by))
	}
	w.alone[a.Exclusive] = a.Key()
	defer func() { w.alone[a.Exclusive] = "" }()
	w.change(s.Interim, a)
	if w.r.IntN(w.fails) == 0 {
		return errors.New("it was cut short")
	}
	takes := time.Duration(w.r.IntN(20000)) * time.Millisecond
	w.mu.Unlock()
	select {
	case <-ctx.Done():
	case <-time.After(takes):
	}
	w.mu.Lock()
	if ctx.Err() != nil || w.dead[a.Host] && reaches(a) {
		return fmt.Errorf("%s was lost meanwhile", a.Host)
	}
	w.change(s.Effect, a)
	return nil
}

// whole reports whether every voter is serving, without which etcd adds no member (etcdserver: mayAddMember, with strict-reconfig-check).
func (w *world) whole() bool {
	for id, h := range w.truth.Hosts {
		if m := h.Etcd.Member.Or(model.NoMember); (m == model.Voter || m == model.Unstarted) && (w.dead[id] || !h.Etcd.Healthy.Is(true)) {
			return false
		}
	}
	return true
}

// reaches reports whether a step needs its host to be up.
func reaches(a plan.About) bool {
	return !slices.Contains([]string{"remove-member", "delete-node", "forget"}, a.Kind)
}

func (w *world) change(by func(*model.Cluster), a plan.About) {
	born := w.truth.Bootstrapped()
	before := w.truth.Clone()
	by(&w.truth)
	w.truth = steptest.AtSwap(before, w.truth)
	if !born && a.Kind == "run-etcd" { // all initial members are on the list
		for id, h := range w.want.Hosts {
			if h.Roles.Has(model.EtcdHost) && w.truth.Hosts[id].Etcd.Member.Is(model.NoMember) {
				w.truth.Edit(id, func(h *model.Host) { h.Etcd.Member = model.Is(model.Unstarted) })
			}
		}
	}
	if h := w.truth.Health(); w.steady && w.served && !(h.Etcd && h.API && len(h.Stranded) == 0) {
		w.wrong = append(w.wrong, fmt.Sprintf("%s: etcd %t, API %t, stranded %v", a.Key(), h.Etcd, h.API, h.Stranded))
	}
}

// Observe implements observer. Hosts that were not queried keep their previous state, except for what the API and etcd report.
func (w *world) Observe(_ context.Context, ids ...model.HostID) (*observe.Observation, error) {
	time.Sleep(200 * time.Millisecond)
	w.mu.Lock()
	defer w.mu.Unlock()
	var dead []model.HostID
	for id := range w.dead {
		dead = append(dead, id)
	}
	is := steptest.Observed(w.truth, dead...)
	var facts map[model.HostID]inspect.Facts
	if time.Now().Before(w.until) {
		w.late(&is)
		facts = w.facts
	}
	if w.seen.Hosts != nil && len(ids) > 0 {
		now := is.Clone()
		for id, h := range w.seen.Hosts {
			if !slices.Contains(ids, id) {
				told := is.Hosts[id]
				h.Node, h.Departed, h.Etcd.Member = told.Node, told.Departed, told.Etcd.Member
				now.Put(id, h)
			}
		}
		is = now
	}
	goal.Recovering(&is, w.want)
	w.seen = is
	return &observe.Observation{Have: is.Clone(), Facts: facts, Goal: &goal.Goal{Want: w.want}}, nil
}

// Glance implements observer.
func (w *world) Glance(c context.Context, _ bool) (*observe.Observation, error) { return w.Observe(c) }

// QueryServers implements observer.
func (w *world) QueryServers(ctx context.Context) (*observe.Observation, error) {
	return w.Observe(ctx)
}

// Disconnected implements observer.
func (w *world) Disconnected(context.Context, model.HostID, error) {}

// apply runs one apply, with the whole plan approved.
func (w *world) apply(t *testing.T) error {
	if !w.truth.Health().API || w.want.Survivor != "" { // as in package apply, a creation and a recovery have no gate
		return w.applyThrough(t)
	}
	return w.applyThrough(t, disruptionGate(passes))
}

func (w *world) applyThrough(t *testing.T, gates ...*Gate) error {
	e := &Engine{eyes: w, rules: w.rules(), Gates: gates, Events: func(ev Event) {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.steady && strings.Contains(ev.Text, "lost quorum") {
			w.wrong = append(w.wrong, ev.Text)
		}
	}}
	p, _, err := e.Plan(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if len(p.Blocked) > 0 {
		return BlockedError{p}
	}
	w.steady = len(w.dead) == 0 && w.cutAt == 0 && p.Risk() < plan.Outage
	w.served = w.truth.Health().API
	return e.Apply(t.Context(), p)
}

var sims = []struct{ from, to string }{
	{"", "cp1 cp2 cp3"}, {"cp1", "cp1 cp2 cp3"}, {"cp1 cp2 cp3", "cp1 cp2 cp3 cp4 cp5"}, {"cp1 cp2 cp3", "cp1"},
	{"cp1 cp2 cp3", "cp1 cp2 cp4"}, {"cp1 cp2 cp3", "cp4 cp5 cp6"}, {"cp1 cp2 cp3 cp4 cp5", "cp2 cp3 cp4"},
}

func simulated(seed uint64, from, to string) *world {
	w := &world{r: rand.New(rand.NewPCG(seed, 0)), want: steptest.Want(to, "w1"), fails: 1 << 30, dead: map[model.HostID]bool{},
		alone: map[string]string{}}
	have := steptest.Nothing()
	if from != "" {
		have = steptest.Made(from, "w1")
	}
	w.truth = steptest.Fresh(w.want, have)
	return w
}

// done returns an error if anything is left to do.
func (w *world) done() error {
	if p := plan.Make(steptest.Observed(w.truth), w.want, step.Rules()); !p.Empty() {
		return fmt.Errorf("left to do:\n%s", p.Text())
	}
	return nil
}
