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
	"quorate.dev/quorate/internal/util/lists"
)

// Observer observes the hosts of one cluster. It caches the results, so that a fresh observation of some hosts can be combined with an
// older one of the others.
type Observer struct {
	// After the first observation, only SetGoal may change File and Artifacts.
	File      *spec.Cluster
	Artifacts goal.Artifacts
	Hosts     map[model.HostID]host.Host
	// Connect connects to a host that is no longer in the file. If it is nil, such hosts are known only from etcd and the API.
	Connect func(kubeapi.Departed) host.Host
	// Recovery is the requested recovery, or nil.
	Recovery *goal.Recovery
	// Backup is the backup to restore from, or nil.
	Backup *goal.Backup
	// Waits, if not nil, is called at most once, with the hosts that delay the first observation and their timeout.
	Waits func(hosts []model.HostID, most time.Duration)
	// KeepKeys sets the field of that name in the desired model.Cluster.
	KeepKeys bool
	// LeftOut has the reason for each worker that a check has excluded from this run. It must not change while steps run.
	LeftOut map[model.HostID]string

	mu    sync.Mutex
	facts map[model.HostID]inspect.Facts
	// slowest is the longest response time of a control plane node.
	slowest time.Duration
	// probing holds the probes in progress, and retrying the unreachable hosts that are being retried in the background.
	probing   map[model.HostID]chan struct{}
	retrying  map[model.HostID]bool
	probeGoal *goal.Goal // the goal that the last probes were based on
	// orphans are all hosts that etcd or the API has listed so far. They stay in later observations, so that their removal can be
	// verified.
	orphans   map[model.HostID]string
	addresses map[string]model.HostID // see Observation
	dials     conns
	members   map[model.HostID]bool               // every etcd member observed so far
	nodes     map[model.HostID]kubeapi.NodeStatus // as the API server last reported them
	former    []model.HostID                      // see Observation
	vacant    sync.Map                            // when no clone was last found, keyed by host and previous address
	tried     map[model.HostID]observe.Tried      // see Observation

	// While hosts may return with stale data, each observation needs two goals: one to query them, and one that routes no client to them.
	lastGoal, lastGoalWithoutLost goalCache

	searched   observe.Workloads // see workloads
	searchedAt time.Time
	stale      staleFiles
}

// Observe observes the given hosts, or all of them if none is given. An unreachable host is part of the observation, not an error. A full
// observation waits for every host except those that were unreachable before, which are retried in the background and included once they
// respond.
func (o *Observer) Observe(ctx context.Context, only ...model.HostID) (*observe.Observation, error) {
	ids, wait := only, waiting{all: patience}
	if len(ids) == 0 || o.facts == nil {
		ids = slices.Collect(maps.Keys(o.Hosts))
	}
	if len(only) == 0 {
		wait.all = 0
	}
	out, err := o.observeOnce(ctx, ids, wait)
	if err != nil {
		return nil, err
	}
	if len(only) == 0 {
		if again := lists.Set(append(out.Late(), o.probedWrongly(out.Goal)...)); len(again) > 0 {
			if out, err = o.observeOnce(ctx, again, wait); err != nil {
				return nil, err
			}
		}
		left := out.API.Departed
		if out.API.Err != nil {
			left = out.Etcd.Orphans(o.File)
		}
		if o.connectDeparted(left) {
			o.mu.Lock()
			o.tried = nil // this still counts as the first observation, which tries more often
			o.mu.Unlock()
			return o.Observe(ctx)
		}
	}
	return out, nil
}

// probedWrongly returns the hosts whose probe has skipped files that the goal needs: new machines that were taken for the adopted hosts
// whose names they have, and those whose kubelet keeps its certificates in a directory of its own.
func (o *Observer) probedWrongly(g *goal.Goal) []model.HostID {
	o.mu.Lock()
	defer o.mu.Unlock()
	return lists.Where(g.IDs(), func(id model.HostID) bool {
		probed, is := o.probeGoal.Hosts[id], g.Hosts[id]
		mistakenForAdopted := probed.Origin.Found() && !is.Origin.Found()
		return mistakenForAdopted || probed.Inputs.Layout.Kubelet.ClientPEM != is.Inputs.Layout.Kubelet.ClientPEM
	})
}

// Glance observes all hosts while steps are running. With hurry, it waits only briefly for any host; otherwise it limits only the wait
// for workers. For a host that takes longer, it uses the previous facts.
func (o *Observer) Glance(ctx context.Context, hurry bool) (*observe.Observation, error) {
	wait := waiting{workers: workerPatience}
	if hurry {
		wait = waiting{all: patience}
	}
	return o.observeOnce(ctx, slices.Collect(maps.Keys(o.Hosts)), wait)
}

// QueryServers queries only etcd and an API server, and reuses the previous facts about the hosts.
func (o *Observer) QueryServers(ctx context.Context) (*observe.Observation, error) {
	return o.observeOnce(ctx, nil, waiting{all: patience})
}

// observeOnce makes an observation in two passes: it gathers facts and computes the goal from them, and then assembles them against that
// goal.
func (o *Observer) observeOnce(ctx context.Context, ids []model.HostID, wait waiting) (*observe.Observation, error) {
	out, err := o.gather(ctx, ids, wait)
	if err != nil {
		return nil, err
	}
	if lost := out.MayReturnStale(); o.recordNodes(out.API) && !out.Goal.SamePodCIDRs(o.traits()) || len(lost) > 0 {
		if out.Goal, err = o.goal(lost...); err != nil {
			return nil, err
		}
	}
	out.Assemble(time.Now())
	out.LeaveOut(o.LeftOut)
	return out, ctx.Err()
}

// gather queries the hosts, and then etcd and an API server. The goal, as far as it is known, determines what to query.
func (o *Observer) gather(ctx context.Context, ids []model.HostID, wait waiting) (*observe.Observation, error) {
	o.warm(ctx, ids)
	probeGoal, err := o.goal()
	if err != nil {
		return nil, err
	}
	o.probe(ctx, probeGoal, ids, wait)
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	out := &observe.Observation{}
	o.mu.Lock()
	observe.Verify(probeGoal, o.facts, o.former)
	out.Facts, out.Pending = maps.Clone(o.facts), map[model.HostID]bool{}
	for id := range o.probing {
		out.Pending[id] = true
	}
	o.mu.Unlock()
	if out.Goal, err = o.goal(); err != nil {
		return nil, err
	}
	out.Supersede()
	keys := o.keys(ctx, out)
	o.queryUnmanagedEtcd(ctx, out, keys.Shared)
	o.recheckOldEtcd(ctx, out, keys.Shared)
	var wg sync.WaitGroup
	wg.Go(func() { out.Tried = o.testEndpoint(ctx, out, keys.Shared, ids) })
	wg.Go(func() { out.Etcd = o.queryEtcd(ctx, out, keys.ForQueries(), wait != waiting{}) })
	wg.Go(func() { out.API = o.queryAPI(ctx, out, keys.ForQueries()) })
	wg.Wait()
	if keys.Shared == nil && keys.Err != nil && out.Etcd.Err != nil {
		out.Etcd.Err = fmt.Errorf("etcd cannot be queried without the cluster's keys: %w", keys.Err)
	}
	anyReady := slices.ContainsFunc(out.IDs(), func(id model.HostID) bool { return out.Facts[id].Readyz })
	if keys.ForQueries() == nil && anyReady {
		out.API.Err = errors.New("the API cannot be queried without the cluster's keys")
	}
	out.HideLost()
	out.Identify(o.addressesOf(out.API))
	out.MoveChecks = o.checkMoves(ctx, out, keys.Shared)
	o.recordMembers(out.Etcd)
	out.Searches = o.staleAddresses(ctx, out, ids)
	o.addOrphans(out)
	return out, nil
}

// keys returns the cluster's keys. If no control plane node in the file has any, it tries those on the file's other hosts. They count if
// the cluster's API server confirms that such a host is a control plane node in the last applied file.
func (o *Observer) keys(ctx context.Context, out *observe.Observation) observe.Keyring {
	out.Former = o.former
	keys := observe.ReadKeys(out.Goal, out.Facts, o.former)
	shared := keys.Candidate(out.Goal)
	if shared == nil {
		return keys
	}
	v := o.queryAPI(ctx, out, shared)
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

// addressesOf records and returns the addresses of nodes and departed hosts that are not in the file.
func (o *Observer) addressesOf(v observe.APIView) map[string]model.HostID {
	o.mu.Lock()
	defer o.mu.Unlock()
	known := map[string]model.HostID{} // a copy, because earlier observations still use the old map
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

// recordMembers records the members in etcd's member list.
func (o *Observer) recordMembers(v observe.EtcdView) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for id := range v.Members {
		if o.members == nil {
			o.members = map[model.HostID]bool{}
		}
		o.members[id] = true
	}
}

// addOrphans adds the orphans to an observation.
func (o *Observer) addOrphans(out *observe.Observation) {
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

// connectDeparted connects to hosts that were removed from the file, and reports whether any are new. It must not be called while steps
// run, because they read the map of hosts.
func (o *Observer) connectDeparted(departed []kubeapi.Departed) (more bool) {
	for _, d := range departed {
		id := model.HostID(d.Name)
		if o.Hosts[id] == nil && o.Connect != nil {
			o.Hosts[id] = o.Connect(d)
			more = true
		}
	}
	return more
}
