package collect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// Observer looks at the hosts of one cluster. It remembers what it saw, so
// that a look at some hosts can stand beside an older look at the others.
type Observer struct {
	File      *spec.Cluster
	Artifacts goal.Artifacts
	Hosts     map[model.HostID]host.Host
	// Connect reaches a host that the file does not name any more; nil: such
	// hosts are known from others only.
	Connect func(kubeapi.Departed) host.Host
	// Recovery is wanted beside the file; nil: none.
	Recovery *goal.Recovery
	// Backup is what a restore brings along; nil: nothing.
	Backup *goal.Backup
	// Waits is told, at most once, which hosts keep the first look waiting, and how
	// long each may take; nil: nobody asks.
	Waits func(hosts []model.HostID, most time.Duration)
	// KeepKeys: see model.Cluster.
	KeepKeys bool

	mu    sync.Mutex
	facts map[model.HostID]inspect.Facts
	// slowest is how long a control plane has taken that answered.
	slowest time.Duration
	// looking are the probes under way, seeking the hosts that could not be
	// asked and are asked again and again in the background.
	looking map[model.HostID]chan struct{}
	seeking map[model.HostID]bool
	frame   *goal.Goal // by which hosts were asked last
	// orphans are hosts that only others name, or named at a look before: that
	// one is gone is seen on it too.
	orphans   map[model.HostID]string
	addresses map[string]model.HostID // see Observation
	dials     conns
	members   map[model.HostID]bool               // of etcd, in any look so far
	nodes     map[model.HostID]kubeapi.NodeStatus // as the API server said last
	former    []model.HostID                      // see Observation
	tried     map[model.HostID]observe.Tried      // see Observation

	searched   observe.Workloads // see workloads
	searchedAt time.Time
}

// Observe observes the given hosts, or all of them when none is given. Only a
// goal that cannot be made is an error; a host that does not answer is part of
// the observation. All hosts are waited for, but for those that did not answer
// before: those are sought in the background, and there once they answer.
func (o *Observer) Observe(ctx context.Context, only ...model.HostID) (*observe.Observation, error) {
	ids, wait := only, waiting{all: patience}
	if len(ids) == 0 || o.facts == nil {
		ids = slices.Collect(maps.Keys(o.Hosts))
	}
	if len(only) == 0 {
		wait.all = 0
	}
	out, err := o.look(ctx, ids, wait)
	if err != nil {
		return nil, err
	}
	if len(only) == 0 {
		if late := out.Late(); len(late) > 0 {
			if out, err = o.look(ctx, late, wait); err != nil {
				return nil, err
			}
		}
		left := out.API.Departed
		if out.API.Err != nil {
			left = out.Etcd.Orphans(o.File)
		}
		if o.meet(left) {
			o.mu.Lock()
			o.tried = nil // this look is the first one, and tries as often
			o.mu.Unlock()
			return o.Observe(ctx)
		}
	}
	return out, nil
}

// Glance observes all hosts while steps run. In a hurry it waits for none
// longer than a moment, else for no worker longer than a few; of one that takes
// longer it has what was seen before.
func (o *Observer) Glance(ctx context.Context, hurry bool) (*observe.Observation, error) {
	wait := waiting{workers: workerPatience}
	if hurry {
		wait = waiting{all: patience}
	}
	return o.look(ctx, slices.Collect(maps.Keys(o.Hosts)), wait)
}

// QueryServers observes what etcd and an API server say; of the hosts it has what was seen before.
func (o *Observer) QueryServers(ctx context.Context) (*observe.Observation, error) {
	return o.look(ctx, nil, waiting{all: patience})
}

// look has two passes: facts are gathered and the goal is made of them; then they are
// assembled against that goal.
func (o *Observer) look(ctx context.Context, ids []model.HostID, wait waiting) (*observe.Observation, error) {
	out, err := o.gather(ctx, ids, wait)
	if err != nil {
		return nil, err
	}
	if lost := out.MayReturnStale(); o.learn(out.API) && !out.Goal.SamePodCIDRs(o.traits()) || len(lost) > 0 {
		if out.Goal, err = o.goal(lost...); err != nil {
			return nil, err
		}
	}
	out.Assemble(time.Now())
	return out, ctx.Err()
}

// gather asks hosts, then etcd and an API server. What to ask each is told by the goal as
// far as it is known by then.
func (o *Observer) gather(ctx context.Context, ids []model.HostID, wait waiting) (*observe.Observation, error) {
	o.warm(ctx, ids)
	frame, err := o.goal()
	if err != nil {
		return nil, err
	}
	o.probe(ctx, frame, ids, wait)
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	out := &observe.Observation{}
	o.mu.Lock()
	observe.Verify(frame, o.facts, o.former)
	out.Facts, out.Silent = maps.Clone(o.facts), map[model.HostID]bool{}
	for id := range o.looking {
		out.Silent[id] = true
	}
	o.mu.Unlock()
	if out.Goal, err = o.goal(); err != nil {
		return nil, err
	}
	out.Supersede()
	keys := o.keys(ctx, out)
	o.elsewhere(ctx, out, keys.Shared)
	var wg sync.WaitGroup
	wg.Go(func() { out.Tried = o.outside(ctx, out, keys.Shared, ids) })
	wg.Go(func() { out.Etcd = o.askEtcd(ctx, out, keys.Shared, wait != waiting{}) })
	wg.Go(func() { out.API = o.askAPI(ctx, out, keys.Shared) })
	wg.Wait()
	if keys.Shared == nil && keys.Err != nil {
		out.Etcd.Err = fmt.Errorf("etcd cannot be queried without the cluster's keys: %w", keys.Err)
	}
	out.HideLost()
	out.Identify(o.addressesOf(out.API))
	o.join(out.Etcd)
	o.recall(out)
	return out, nil
}

// keys are the cluster's. While no control plane of the file has any, those of
// its other hosts are tried, and count when the cluster's own API server says
// that the file applied last names such a host as a control plane.
func (o *Observer) keys(ctx context.Context, out *observe.Observation) observe.Keyring {
	out.Former = o.former
	keys := observe.ReadKeys(out.Goal, out.Facts, o.former)
	shared := keys.Candidate(out.Goal)
	if shared == nil {
		return keys
	}
	v := o.askAPI(ctx, out, shared)
	if v.Err != nil || !slices.ContainsFunc(v.Masters, func(id model.HostID) bool { _, has := keys.Claimed[id]; return has }) {
		return keys
	}
	o.mu.Lock()
	o.former = v.Masters
	observe.Verify(out.Goal, o.facts, o.former)
	out.Facts = maps.Clone(o.facts)
	o.mu.Unlock()
	out.Former = v.Masters
	return observe.ReadKeys(out.Goal, out.Facts, v.Masters)
}

// addressesOf remembers the addresses of nodes and departed hosts that the file does not name.
func (o *Observer) addressesOf(v observe.APIView) map[string]model.HostID {
	o.mu.Lock()
	defer o.mu.Unlock()
	known := map[string]model.HostID{} // earlier observations keep their own
	maps.Copy(known, o.addresses)
	note := func(name, address string) {
		if _, named := o.File.Host(name); !named && address != "" {
			known[address] = model.HostID(name)
		}
	}
	for _, d := range v.Departed {
		note(d.Name, d.Address)
	}
	for id, n := range v.Nodes {
		note(string(id), n.Address)
	}
	o.addresses = known
	return known
}

// join remembers etcd's members, by its own list.
func (o *Observer) join(v observe.EtcdView) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for id := range v.Members {
		if o.members == nil {
			o.members = map[model.HostID]bool{}
		}
		o.members[id] = true
	}
}

// recall adds the orphans to an observation.
func (o *Observer) recall(out *observe.Observation) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.orphans == nil {
		o.orphans = map[model.HostID]string{}
	}
	for id := range out.Etcd.Members {
		o.orphans[id] = "it is an etcd member that is not in the file"
	}
	for id := range out.API.Nodes {
		o.orphans[id] = "it is a node that is not in the file"
	}
	for id, why := range o.orphans {
		if _, known := out.Facts[id]; !known {
			out.Facts[id] = inspect.Facts{Err: errors.New(why)}
		}
	}
}

// meet connects to hosts that left the file. It is called only while no step
// runs, for steps read the map of hosts.
func (o *Observer) meet(departed []kubeapi.Departed) (more bool) {
	for _, d := range departed {
		id := model.HostID(d.Name)
		if o.Hosts[id] == nil && o.Connect != nil {
			o.Hosts[id] = o.Connect(d)
			more = true
		}
	}
	return more
}

// learn remembers what the API server says of nodes, and tells whether that
// changes who has which share of the pod network.
func (o *Observer) learn(v observe.APIView) bool {
	if v.Err != nil {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	changed := !maps.EqualFunc(o.nodes, v.Nodes, func(a, b kubeapi.NodeStatus) bool {
		return a.PodCIDR == b.PodCIDR && a.Since.Equal(b.Since) && a.Address == b.Address
	})
	o.nodes = v.Nodes
	return changed
}

// traits are those of the hosts and nodes that were seen so far.
func (o *Observer) traits() map[model.HostID]goal.HostTraits {
	o.mu.Lock()
	defer o.mu.Unlock()
	return observe.Traits(o.File, o.facts, o.nodes)
}

// goal is the file's by what was seen so far, and the recovery beside it. Nobody is led to
// hosts that are lost to etcd.
func (o *Observer) goal(lost ...model.HostID) (*goal.Goal, error) {
	seen := o.traits()
	for _, id := range lost {
		s := seen[id]
		s.MayReturnStale = true
		seen[id] = s
	}
	if r := o.Recovery; r != nil && len(r.NewHosts) > 0 { // before it is recorded, so that the plan shows the steps on workers
		s := seen[r.At]
		s.Restored, s.Lost = true, slices.Concat(s.Lost, r.Outside)
		seen[r.At] = s
	}
	g, err := goal.Build(o.File, o.Artifacts, seen)
	if err != nil {
		return nil, err
	}
	g.Backup = o.Backup
	if g.Want.KeepKeys = o.KeepKeys; o.Recovery != nil {
		g.Recovery = o.Recovery
		g.Want.Recovery, g.Want.Survivor = o.Recovery.Model(), o.Recovery.At
	}
	return g, nil
}
