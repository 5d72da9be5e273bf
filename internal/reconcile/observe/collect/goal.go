package collect

import (
	"maps"
	"reflect"
	"slices"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
)

// goalCache holds the last result of goal.Build, which renders every file of every host and depends only on its arguments.
type goalCache struct {
	traits map[model.HostID]goal.HostTraits
	built  *goal.Goal
}

// SetGoal sets the file that later observations compare the hosts with. It must not be called while steps run.
func (o *Observer) SetGoal(file *spec.Cluster, arts goal.Artifacts) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.File, o.Artifacts = file, arts
	o.lastGoal, o.lastGoalWithoutLost = goalCache{}, goalCache{}
}

// recordNodes records the Nodes that the API server reports, and reports whether that changes the allocation of pod CIDRs.
func (o *Observer) recordNodes(v observe.APIView) bool {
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

// goal returns the goal for the file, the facts so far, and any recovery. No client is routed to the lost hosts, which may return with
// stale etcd data.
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
	cache := &o.lastGoal
	if len(lost) > 0 {
		cache = &o.lastGoalWithoutLost
	}
	g, err := o.buildIfChanged(cache, seen)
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

// buildIfChanged returns a copy of the goal for these traits. It builds the goal only if they differ from those in the cache.
func (o *Observer) buildIfChanged(cache *goalCache, traits map[model.HostID]goal.HostTraits) (*goal.Goal, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if cache.built == nil || !reflect.DeepEqual(cache.traits, traits) {
		g, err := goal.Build(o.File, o.Artifacts, traits)
		if err != nil {
			return nil, err
		}
		*cache = goalCache{traits, g}
	}
	return cache.built.Clone(), nil
}
