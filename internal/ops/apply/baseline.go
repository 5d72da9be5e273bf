package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/check/baseline"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/addons"
	"quorate.dev/quorate/internal/reconcile/step/certs"
	"quorate.dev/quorate/internal/reconcile/step/membership"
	"quorate.dev/quorate/internal/reconcile/step/nodes"
	"quorate.dev/quorate/internal/util/lists"
)

// Checker returns what compares the cluster with its state before each stage. Hosts store that state at the given path.
func (c *Change) Checker(path string) *baseline.Checker {
	return &baseline.Checker{Engine: c.op.Engine, Path: path, Timeout: cmp.Or(c.op.ReadyTimeout, baseline.Timeout),
		Accepted: c.op.AcceptLoss, AcceptOutage: c.op.AcceptOutage, NotReplaced: c.notReplaced}
}

func canQuery(ob *observe.Observation) bool {
	return ob.API.Err == nil && ob.ForQueries() != nil && len(ob.Have.Serving()) > 0
}

// repairs reports whether the change has to reach all hosts before the cluster can work again. It then waits for nothing on the way.
func (c *Change) repairs() bool {
	have := c.Seen.Have
	if c.recovers() || slices.ContainsFunc(have.IDs(), func(id model.HostID) bool { return have.Hosts[id].Move.Active() }) {
		return true
	}

	resumes := len(baseline.StoredOn(c.Seen)) > 0 // that run may have been killed while it restarted the only API server
	down := !resumes && (!canQuery(c.Seen) || have.Writes.Fail())
	freesSpace := have.Writes.NoSpace && have.Writes.CanDisarm
	return (down || freesSpace || c.renewsExpired()) && !c.drainsRemainingNode()
}

func (c *Change) renewsExpired() bool {
	now := time.Now()
	expired := func(e observe.Expiry) bool {
		return e.Kind == observe.ManagedExpiry && !e.Foreign && now.After(e.NotAfter)
	}

	var renewed []model.HostID
	before := c.plan.Have
	for _, st := range c.plan.Stages {
		for _, s := range st.Steps {
			id := s.About().Host
			if renews(s, before) && !baseline.Leaves(c.Seen, id) && slices.ContainsFunc(c.Seen.ExpiriesOn(id, now), expired) {
				renewed = append(renewed, id)
			}
		}
		before = st.After
	}
	return c.Seen.Have.ExpiredCA.Essential || c.isRepairOf(renewed)
}

func renews(s plan.Step, before model.Cluster) bool {
	id := s.About().Host
	after := before.Only(id)
	s.Effect(&after)
	return !model.Same(before.Hosts[id].Certs, after.Hosts[id].Certs)
}

// isRepairOf is false if only workers are broken and the plan disrupts other hosts too, because those have something to lose.
func (c *Change) isRepairOf(broken []model.HostID) bool {
	disruptsOther := func(s plan.Step, before model.Cluster) bool {
		return !slices.Contains(broken, s.About().Host) && plan.Disrupts(s, before)
	}
	return slices.ContainsFunc(broken, c.Seen.Have.IsCritical) || (len(broken) > 0 && !c.plan.Any(disruptsOther))
}

func (c *Change) drainsRemainingNode() bool {
	return c.plan.Any(func(s plan.Step, _ model.Cluster) bool {
		return s.About().Drains && !baseline.Leaves(c.Seen, s.About().Host)
	})
}

// uncompared returns the hosts that an earlier run has disrupted without seeing everything work again.
func (c *Change) uncompared() []model.HostID {
	ids := baseline.StoredOn(c.Seen)
	if len(ids) == 0 || c.repairs() {
		return nil
	}
	return ids
}

// comparison holds the baselines that a run has yet to return to.
type comparison struct {
	*baseline.Checker
	change    *Change
	current   []*baseline.Baseline // the next stage waits for these
	postponed []*baseline.Baseline // only a stage on further hosts does, and the end of the run
	disrupted bool                 // it has taken or loaded a baseline
	skipped   bool                 // it has left one for the next run
}

// compared runs change, which waits after each disruptive stage until what worked before works again.
func (c *Change) compared(ctx context.Context, change func() error) error {
	e := c.op.Engine
	e.Gates = nil
	m := &comparison{Checker: c.Checker(c.Seen.Goal.Layout.Own.Baseline()), change: c}
	if c.recovers() { // they describe the cluster before its loss
		m.Remove(ctx, c.Seen, baseline.StoredOn(c.Seen))
	}
	m.NoteEdit(ctx, c.Seen)
	if c.repairs() {
		return change()
	}

	if err := m.resume(ctx); err != nil {
		return err
	}
	e.Gates = []*engine.Gate{{Applies: m.applies, Final: c.endsWayBack, Mark: m.take, Check: m.compare,
		Waits: m.waits, CatchUp: m.catchUp, Unchecked: hostsOf(m.current)}}

	err := change()
	if err != nil && !errors.As(err, new(engine.DeferredError)) {
		return m.rollBack(ctx, err)
	}
	if err := m.finish(ctx, e.LastObserved()); err != nil {
		return m.rollBack(ctx, err)
	}

	if m.disrupted && !m.skipped {
		m.DiscardSettings(ctx, e.LastObserved())
	}
	return err
}

// rollBack restores the settings that may have caused a loss, and adds that to the error.
func (m *comparison) rollBack(ctx context.Context, err error) error {
	lost, ok := errors.AsType[baseline.LostError](err)
	if !ok || m.change.purpose != Applying {
		return err
	}

	report := m.RollBack(ctx, m.Engine.LastObserved(), lost.Problems)
	if len(report) == 0 {
		return err
	}

	advice := "the next apply repeats this change, unless you correct the cluster file"
	if m.change.Seen.Have.Origins.Adopted() {
		advice += "; set a flag to its old value or to [], because deleting it from the file leaves it in kubeadm's configuration"
	}
	return fmt.Errorf("%w\n%s\n%s", err, strings.Join(report, "\n"), advice)
}

// endsWayBack selects the cleanup of a host, and the end of a rotation. The other irreversible steps are repairs.
func (c *Change) endsWayBack(s plan.Step) bool {
	a := s.About()
	if c.purpose == Rotating {
		return a.Irreversible || a.Kind == certs.DropKey
	}

	isCleanedUp := baseline.Leaves(c.Seen, a.Host) || c.Seen.Have.At(a.Host).BecomesWorker
	return a.Irreversible && isCleanedUp && !c.abandonsPods(a.Host)
}

// abandonsPods reports whether a node is removed without a drain, because its kubelet is down. Its containers may run until the cleanup,
// which must therefore come before the garbage collector has their pods replaced. On a control plane node that still runs
// other components, an earlier step stops them.
func (c *Change) abandonsPods(id model.HostID) bool {
	h := c.Seen.Have.At(id)
	undrained := h.Node.Registered.Is(true) && !h.Node.Drained.Is(true)
	kubeletDown := h.Up() && !h.Runs(model.Kubelet)
	stoppedFirst := c.Seen.Have.IsCritical(id) && nodes.Serves(h)
	return baseline.Leaves(c.Seen, id) && undrained && kubeletDown && !stoppedFirst
}

// disrupts leaves out the hosts that are down or that this run adds, because nothing worked on them before.
func (c *Change) disrupts(s plan.Step, ob *observe.Observation) bool {
	id := s.About().Host
	planned := c.Seen.Have.Hosts[id]
	isNew := planned.Up() && c.Seen.Facts[id].Marker == "" && !planned.Origin.Found()
	cleansUp := s.About().Irreversible || s.About().StopsEtcd // a member is removed just before its host's cleanup
	cannotWait := cleansUp && c.abandonsPods(id)
	isRepair := !s.About().Drains && c.rejoins(id, ob)
	return !isNew && !cannotWait && !isRepair && ob.Have.Hosts[id].Up() && plan.Disrupts(s, ob.Have)
}

// rejoins reports whether the plan replaces the etcd data of a host that does not serve the API yet. After a recovery, such nodes
// still appear Ready, and the planner promotes no learner until all of them have stopped their old members.
func (c *Change) rejoins(id model.HostID, ob *observe.Observation) bool {
	h := ob.Have.At(id)
	serves := h.Ready.Is(true) && !h.Etcd.Member.Is(model.NoMember) // the old members may have a quorum of their own
	return h.Roles.Has(model.EtcdHost) && !serves && c.plan.Any(func(s plan.Step, _ model.Cluster) bool {
		step, ok := s.(membership.SetAside)
		return ok && step.ID == id
	})
}

// resume loads the baselines of earlier runs. A cluster file that was changed since may be the repair, so it goes first on the hosts
// that those runs changed, unless it would take more replicas down.
func (m *comparison) resume(ctx context.Context) error {
	c := m.change
	ids := c.uncompared()
	m.disrupted = len(ids) > 0

	stored, err := m.LoadAll(ctx, c.Seen, ids)
	for _, b := range stored {
		if m.fileChanged(b) && !c.drainsRemainingNode() {
			m.postponed = append(m.postponed, b)
		} else {
			m.current = append(m.current, b)
		}
	}
	return err
}

func (m *comparison) fileChanged(since *baseline.Baseline) bool {
	return since.Edited || since.File != m.Engine.Source.Inputs
}

// applies selects the steps that wait for earlier baselines, and then get their own. While one of those is older than the cluster file,
// an add-on does neither: it may be the repair, and its own baseline could hold back another repair.
func (m *comparison) applies(s plan.Step, ob *observe.Observation) bool {
	_, isAddon := s.(addons.Addon)
	mayRepair := isAddon && slices.ContainsFunc(slices.Concat(m.current, m.postponed), m.fileChanged)
	return !mayRepair && m.change.disrupts(s, ob)
}

func (m *comparison) take(ctx context.Context, ob *observe.Observation, ids []model.HostID) error {
	if len(ob.Have.Serving()) == 0 || ob.ForQueries() == nil {
		return nil
	}

	if !m.disrupted { // an earlier run may have ended just before it could do this
		m.DiscardSettings(ctx, ob)
	}
	m.disrupted = true

	b, err := m.takeFor(ctx, ob, ids)
	if err != nil {
		return err
	}
	if slices.Contains(hostsOf(m.postponed), ids[0]) {
		b.IgnoreTokens()
	}

	if m.change.purpose == Applying {
		m.SaveSettings(ctx, ob, ids)
	}
	m.Store(ctx, ob, b, lists.Without(ids, hostsOf(m.postponed)))
	m.current = append(m.current, b)
	return ctx.Err()
}

// takeFor requires the list of pods if the plan drains one of the hosts. Removing a node that is not Ready is a repair.
func (m *comparison) takeFor(ctx context.Context, ob *observe.Observation, ids []model.HostID) (*baseline.Baseline, error) {
	drains := m.change.plan.Any(func(s plan.Step, _ model.Cluster) bool {
		a := s.About()
		return a.Drains && slices.Contains(ids, a.Host) && m.change.mayRunPods(a.Host)
	})
	if drains {
		return m.TakeWithPods(ctx, ob, ids)
	}
	return m.Take(ctx, ob, ids), nil
}

func (m *comparison) waits(s plan.Step, ob *observe.Observation) bool {
	return slices.ContainsFunc(m.postponed, func(b *baseline.Baseline) bool { return m.holds(b, s, ob) })
}

// holds reports whether a step waits for a postponed baseline. The change must not reach further hosts, unless the control plane needs
// repair; the planner already protects that from a second loss.
func (m *comparison) holds(b *baseline.Baseline, s plan.Step, ob *observe.Observation) bool {
	a := s.About()
	isWorker := func(id model.HostID) bool { return !ob.Have.IsCritical(id) }
	stays := func(id model.HostID) bool { return !baseline.Leaves(ob, id) }
	switch {
	case len(ob.Have.Serving()) == 0 || ob.ForQueries() == nil:
		return false
	case outOfReach(ob, b):
		return m.applies(s, ob) && isWorker(a.Host) && slices.ContainsFunc(b.Hosts, isWorker)
	case m.change.endsWayBack(s) && (m.change.purpose == Rotating || slices.Contains(b.Hosts, a.Host)):
		return true
	}

	spreads := m.applies(s, ob) && !slices.Contains(b.Changed, a.Host)
	degraded := slices.ContainsFunc(ob.Have.Critical(), func(id model.HostID) bool { return !ob.Have.Hosts[id].Up() })
	mayMakeRoom := !slices.ContainsFunc(b.Hosts, stays) && stays(a.Host) && !a.Drains // a restart after a removal
	return spreads && !degraded && !mayMakeRoom
}

// catchUp compares with the postponed baselines that some steps wait for.
func (m *comparison) catchUp(ctx context.Context, ob *observe.Observation, waiting []plan.Step) error {
	for _, b := range slices.Clone(m.postponed) {
		if !slices.ContainsFunc(waiting, func(s plan.Step) bool { return m.holds(b, s, ob) }) {
			continue
		}
		if outOfReach(ob, b) {
			return fmt.Errorf("%s could not be queried after the change, so no other worker gets it; if the change is not the cause, "+
				"run `quorate apply` to continue with the others", plan.Hosts(b.Hosts))
		}

		if err := m.Compare(ctx, ob, b); err != nil {
			return err
		}
		m.Remove(ctx, ob, b.Hosts)
		m.postponed = lists.Without(m.postponed, []*baseline.Baseline{b})
	}
	return nil
}

// compare postpones a baseline while the API or all of its hosts are lost, because the next steps may be the repair.
func (m *comparison) compare(ctx context.Context, ob *observe.Observation, _ []model.HostID) error {
	for ; len(m.current) > 0; m.current = m.current[1:] {
		b := m.current[0]
		if outOfReach(ob, b) {
			m.postponed = append(m.postponed, b)
			continue
		}
		if err := m.Compare(ctx, ob, b); err != nil {
			return err
		}
		m.Remove(ctx, ob, lists.Without(b.Hosts, hostsOf(m.postponed)))
	}
	return nil
}

func (m *comparison) finish(ctx context.Context, ob *observe.Observation) error {
	for _, b := range slices.Concat(m.current, m.postponed) {
		if outOfReach(ob, b) {
			m.Engine.Say("warning: %s: could not check that what worked before works again; the next apply does", plan.Hosts(b.Hosts))
			m.skipped = true
			continue
		}
		if err := m.Await(ctx, ob, b); err != nil {
			return err
		}
		m.Remove(ctx, ob, b.Hosts)
	}
	return nil
}

func outOfReach(ob *observe.Observation, b *baseline.Baseline) bool {
	accountedFor := func(id model.HostID) bool { return ob.Have.Hosts[id].Up() || baseline.Leaves(ob, id) }
	return len(ob.Have.Serving()) == 0 || ob.ForQueries() == nil || !slices.ContainsFunc(b.Hosts, accountedFor)
}

func hostsOf(baselines ...[]*baseline.Baseline) (ids []model.HostID) {
	for _, b := range slices.Concat(baselines...) {
		ids = lists.Add(ids, b.Hosts...)
	}
	return ids
}
