package roll

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/nodes"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
)

// Plan observes the cluster, and plans a new roll or the rest of an unfinished one.
func (o Operation) Plan(ctx context.Context) (*Roll, error) {
	r := &Roll{Operation: o}
	err := r.refresh(ctx)
	if err != nil {
		return nil, err
	}
	if r.record, err = o.recordFor(r.seen.Roll(), r.seen.Goal.File.SSHHosts()); err != nil {
		return nil, err
	}
	p := plan.Plan{Have: r.seen.Have}
	if r.seen.Roll().Unfinished() {
		p.Notes = append(p.Notes, "this resumes an unfinished roll; already done: "+cmp.Or(plan.Hosts(r.record.Done), "no host"))
	} else if err := allJoined(r.seen.Have, r.record.Remaining); err != nil {
		return nil, fmt.Errorf("%w: %w", apply.ErrRefused, err)
	}
	interrupted := slices.ContainsFunc(r.seen.Unfinished(), func(u observe.Unfinished) bool { return u.Progress == observe.Interrupted })
	if !interrupted { // the review refuses the roll, and a recipe's check would only report the symptoms
		r.askHosts(ctx, &p)
	}
	r.schedule(&p, r.seen.Goal.Want)
	if len(p.Stages) > 0 && r.Recipe.Name != "" {
		p.Notes = append(p.Notes, r.Recipe.Notes(r.seen.Goal)...)
	}
	if p.Risk() != plan.Safe && r.Reboot != Always {
		p.Notes = append(p.Notes, "the risks assume that each host goes down")
	}
	r.Change = o.Review(ctx, apply.Rolling, r.uncordoned(), p)
	return r, ctx.Err()
}

// allJoined returns an error for a host that is in the file, but not yet in the cluster.
func allJoined(c model.Cluster, chosen []model.HostID) error {
	for _, id := range chosen {
		h := c.Hosts[id]
		noNode := h.Roles.Node() && h.Node.Registered.Is(false)
		noMember := h.Roles.Has(model.EtcdHost) && h.Etcd.Member.Is(model.NoMember)
		if noNode || noMember {
			return fmt.Errorf("%s has not joined the cluster; first run `quorate apply`; or name only the other hosts", id)
		}
	}
	return nil
}

// recordFor returns the record to continue with. Hosts that have left the file are dropped from it.
func (o Operation) recordFor(last observe.Roll, hosts []spec.Host) (observe.Roll, error) {
	ids := lists.Map(lists.Where(hosts, func(h spec.Host) bool {
		return len(o.Names) == 0 && o.Role == "" || slices.Contains(o.Names, h.Name) || o.Role != "" && h.Has(o.Role)
	}), func(h spec.Host) model.HostID { return model.HostID(h.Name) })
	next := observe.Roll{Serial: last.Serial, ID: fmt.Sprint(time.Now().UTC().Format("20060102T150405Z-"), last.Serial), Command: o.Command,
		Chosen: selection(o.Names, o.Role), Remaining: ids,
		Digest: host.Sum(fmt.Appendf(nil, "%q %q %q %q", o.Script, o.Recipe.Name, o.Args, o.Reboot))}
	switch {
	case !last.Unfinished() && o.Retry:
		return next, fmt.Errorf("%w: found no unfinished roll to retry; omit --retry to begin a new one", apply.ErrRefused)
	case !last.Unfinished():
		return next, nil
	case last.Chosen != next.Chosen && !o.namesTheRest(last, hosts):
		return next, fmt.Errorf("%w: another roll is unfinished; %s", apply.ErrRefused, last.Advice())
	case last.Digest != next.Digest && !o.Retry:
		return next, fmt.Errorf("%w: another roll is unfinished, with another script, arguments or --reboot; %s; or add --retry to use "+
			"yours for the remaining hosts", apply.ErrRefused, last.Advice())
	}
	next.ID, next.Done, next.Current = last.ID, last.Done, maps.Clone(last.Current)
	next.Remaining = lists.Where(last.Remaining, func(id model.HostID) bool { return slices.Contains(ids, id) })
	maps.DeleteFunc(next.Current, func(id model.HostID, _ observe.BeforeRoll) bool { return !slices.Contains(ids, id) })
	return next, nil
}

// namesTheRest reports whether the named hosts are those of an earlier roll, apart from some that have left the file since.
func (o Operation) namesTheRest(last observe.Roll, hosts []spec.Host) bool {
	chosen := lists.Map(slices.Concat(last.Done, last.Remaining), func(id model.HostID) string { return string(id) })
	gone := lists.Without(chosen, lists.Map(hosts, func(h spec.Host) string { return h.Name }))
	return len(o.Names) > 0 && last.Chosen == selection(slices.Concat(o.Names, gone), o.Role)
}

// selection identifies how the hosts of a roll were chosen. It is stored in the roll's record.
func selection(names []string, role string) string { return fmt.Sprint(lists.Set(names), role) }

// askHosts drops the hosts that have nothing to do, and blocks the plan for those on which the roll cannot work.
func (r *Roll) askHosts(ctx context.Context, p *plan.Plan) {
	ids := lists.Where(r.record.Remaining, func(id model.HostID) bool { return p.Have.Hosts[id].Up() })
	needed, errs := make([]bool, len(ids)), make([]error, len(ids))
	host.Each(ids, func(i int, id model.HostID) { needed[i], errs[i] = r.needed(ctx, id) })
	var skipped []model.HostID
	for i, id := range ids {
		if errs[i] != nil {
			p.Blocked = append(p.Blocked, plan.Refused{Step: r.turn(id).About(), Err: errors.New(host.Reason(errs[i], string(id)))})
		} else if !needed[i] {
			skipped = append(skipped, id)
		}
	}
	if len(skipped) > 0 {
		r.record.Remaining = lists.Without(r.record.Remaining, skipped)
		p.Notes = append(p.Notes, "nothing to do on "+plan.Hosts(skipped))
	}
}

// schedule adds a stage for each batch. The hosts in progress come first, and later stages assume that they have recovered.
func (r *Roll) schedule(p *plan.Plan, want model.Cluster) {
	c := p.Have.Clone()
	for id, before := range r.record.Current {
		c.Edit(id, func(h *model.Host) { recovered(h, want.Hosts[id]) })
		holdsAgain(&c, id, before)
	}
	for _, ids := range r.batches(c, want.Batch) {
		st := plan.Alone(c, r.turn(ids[0])) // only workers share a stage, and no other host depends on them
		st.Steps = nil
		for _, id := range ids {
			t := r.turn(id)
			if _, begun := r.record.Current[id]; !begun {
				if err := t.Need(c); err != nil {
					p.Blocked = append(p.Blocked, plan.Refused{Step: t.About(), Err: err})
				}
			}
			if c.Hosts[id].Roles.Node() && c.PodsCanMove(id) {
				st.Steps = append(st.Steps, drainOf(id))
				drainOf(id).Effect(&st.After)
			} else if c.Hosts[id].Roles.Node() {
				t.why = "not drained, because no other node can take its pods; a reboot interrupts them"
			}
			st.Steps = append(st.Steps, t)
		}
		p.Stages = append(p.Stages, st)
	}
}

// recovered changes a host to what it will be once it has been verified.
func recovered(h *model.Host, want model.Host) {
	h.Reached, h.Node.Drained = model.Is(true), model.Is(false)
	if h.Roles.Node() {
		h.Node.Registered, h.Node.Ready = model.Is(true), model.Is(true)
	}
	if h.Roles.Has(model.EtcdHost) {
		h.Etcd.Member, h.Etcd.Healthy, h.Components[model.Etcd].Running = model.Is(model.Voter), model.Is(true), model.Is(service.AsFound)
	}
	if h.Roles.Has(model.ControlPlane) && !h.Ready.Is(true) {
		h.Ready, h.EtcdVia, h.Components[model.APIServer].Running = model.Is(true), want.EtcdVia, model.Is(service.AsFound)
	}
}

// uncordoned returns the observation with the nodes in progress back in service, as they are before any later stage drains a node.
func (r *Roll) uncordoned() *observe.Observation {
	ob := *r.seen
	ob.API.Nodes = maps.Clone(ob.API.Nodes)
	for id, before := range r.record.Current {
		if n, exists := ob.API.Nodes[id]; exists {
			n.Cordoned = before.Cordoned
			ob.API.Nodes[id] = n
		}
	}
	return &ob
}

// batches orders the remaining hosts: those that others depend on one at a time, etcd's leader last among them, and then the workers.
func (r *Roll) batches(c model.Cluster, size int) (out [][]model.HostID) {
	if len(r.record.Current) > 0 {
		out = append(out, r.record.InProgress())
	}
	ids := lists.Without(r.record.Remaining, r.record.InProgress())
	late := func(id model.HostID) int { return 2*model.Ordinal(!c.IsCritical(id)) + model.Ordinal(id == c.Leader) }
	slices.SortStableFunc(ids, func(a, b model.HostID) int { return late(a) - late(b) })
	workers := lists.Where(c.IDs(), func(id model.HostID) bool {
		return c.Hosts[id].Roles.Has(model.Worker) && c.Hosts[id].Node.Ready.Is(true) && !r.seen.API.Nodes[id].Cordoned
	})
	for len(ids) > 0 {
		n := max(1, min(size, len(workers)-1, len(ids))) // one is left to take the pods
		if c.IsCritical(ids[0]) || r.Gate.PauseAfterFirst && len(out)+len(r.record.Done) == 0 {
			n = 1
		}
		out, ids = append(out, ids[:n]), ids[n:]
	}
	return out
}

func hostsOf(st plan.Stage) []model.HostID {
	return lists.Set(lists.Map(st.Steps, func(s plan.Step) model.HostID { return s.About().Host }))
}

// drain is the drain of a node that stays in the cluster.
type drain struct{ nodes.Drain }

func drainOf(id model.HostID) drain {
	return drain{nodes.Drain{Host: precond.On(id, &model.Host{}), Upgrades: true}}
}

func (d drain) About() plan.About {
	return plan.About{Kind: "drain", Host: d.ID, Title: "drain", Disturbance: plan.Disturbance{Drains: true}}
}

// turn is the script and the reboot of one host. A script can do anything, so the host counts as down throughout.
type turn struct {
	precond.Host
	title, why string
	disturbs   plan.Disturbance
}

func (r *Roll) turn(id model.HostID) turn {
	parts := []string{"", map[string]string{IfNeeded: "reboot if needed", Always: "reboot"}[r.Reboot], "verify"}
	if r.hasScript() {
		parts[0] = r.scriptTitle()
	}

	_, begun := r.record.Current[id]
	reboots := r.Reboot != Never || r.Recipe.Migrates // a migration restarts the node's services, and needs a reboot later
	disturbs := plan.Disturbance{Reboots: reboots, RunsScript: r.hasScript(), MayRepair: r.Script != "" || begun}
	return turn{Host: precond.On(id, &model.Host{}), title: strings.Join(lists.Without(parts, []string{""}), ", "), disturbs: disturbs}
}

func (o Operation) scriptTitle() string { return "run " + cmp.Or(o.Recipe.Name, "the script") }

func (t turn) About() plan.About {
	return plan.About{Kind: "roll", Host: t.ID, Title: t.title, Why: t.why, Disturbance: t.disturbs}
}

func (t turn) Need(c model.Cluster) error {
	if err := cmp.Or(t.Reach(c), t.othersServe(c)); err != nil {
		return err
	}
	if len(c.Serving()) == 0 {
		return precond.NoAPI(c, "")
	}
	return nil
}

// othersServe keeps a second host of the control plane from going down.
func (t turn) othersServe(c model.Cluster) error {
	for _, id := range c.Critical() {
		switch h := c.Hosts[id]; {
		case id == t.ID || !c.IsCritical(t.ID):
		case h.Roles.Has(model.EtcdHost) && !(h.Up() && h.Etcd.Healthy.Is(true)):
			return fmt.Errorf("the etcd member on %s is not known to be healthy; run `quorate doctor`", id)
		case h.Roles.Has(model.ControlPlane) && !(h.Up() && h.Ready.Is(true)):
			return fmt.Errorf("the API server on %s is not known to be ready; run `quorate doctor`", id)
		}
	}
	return nil
}

func (turn) Effect(*model.Cluster) {}

func (t turn) Interim(c *model.Cluster) {
	c.Edit(t.ID, func(h *model.Host) { h.Reached = model.Unknown[bool]("rebooting") })
}
