package observe

import (
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/render/clone"
)

// Observation holds everything that was observed, and the model that is built from it.
type Observation struct {
	Facts  map[model.HostID]inspect.Facts
	Etcd   EtcdView
	API    APIView
	Tried  map[model.HostID]Tried // the tests of the endpoint, if the load balancer is external
	Shared *pki.Shared            // the cluster's keys, only in memory; nil if no reachable host has them
	Goal   *goal.Goal
	Have   model.Cluster

	// Conflict and Obstacles are the problems that Have has only as text: in Conflict, and in each host's Obstacle or LeftOut.
	Conflict  model.Problem
	Obstacles map[model.HostID][]model.Problem

	Former []model.HostID // the control plane nodes in the last applied file, whose keys are trusted
	// Addresses identifies the nodes that are not in the file, as the API has reported them during this run.
	Addresses map[string]model.HostID
	// Searches has an entry for each adopted host that must follow a move.
	Searches map[model.HostID]Search
	// MoveChecks has an entry for each host whose move has not begun.
	MoveChecks map[model.HostID]MoveCheck
	Pending    map[model.HostID]bool // the hosts whose response is overdue; they get no further queries

	remains *pki.Shared // see ForQueries

	hidesRollCommand bool
}

// Assemble builds Have from the facts. It also completes Goal.Want, since adopted components are desired as they are.
func (o *Observation) Assemble(now time.Time) {
	o.Have = assemble(o.Goal, o, now)
	o.Goal.Moves = o.AcceptedMoves()
	o.Goal.KeepObserved(o.Have)
	o.Goal.WithholdProxyImage(&o.Have)
	o.Goal.KeepPublished(o.Have.Published, o.leaves)
	o.markOutdatedLists(&o.Have, o.Goal)
	o.noteKubeletSettings(&o.Have, o.Goal)
	o.noteFollowers(&o.Have, o.Goal)
	goal.Recovering(&o.Have, o.Goal.Want)
}

// LeaveOut defers all steps on some hosts, each for the given reason.
func (o *Observation) LeaveOut(reasons map[model.HostID]string) {
	for id, why := range reasons {
		o.Have.Edit(id, func(h *model.Host) { h.LeftOut = why })
	}
}

// Clone returns a copy that other goroutines can read while Have is edited in the original.
func (o *Observation) Clone() *Observation {
	other := *o
	other.Have = o.Have.Clone()
	return &other
}

// AcceptedMoves returns the address changes that are not refused.
func (o *Observation) AcceptedMoves() clone.Moves {
	all := o.Moves()
	maps.DeleteFunc(all, func(id model.HostID, _ model.Move) bool {
		return o.recovering(o.Goal) || len(obstacles(o.Goal, o, id, o.Facts[id])) > 0
	})
	return o.Goal.MovesOf(all)
}

// IDs returns the hosts in the observation, sorted, whether or not they responded.
func (o *Observation) IDs() []model.HostID { return slices.Sorted(maps.Keys(o.Facts)) }

// Late returns the hosts that had no etcd data when probed, but are voters in the member list, which was read afterwards. Their etcd may
// have started in between.
func (o *Observation) Late() (ids []model.HostID) {
	for id, m := range o.Etcd.Members {
		if f, seen := o.Facts[id]; seen && f.Err == nil && !f.Data && !m.Learner && len(m.ClientURLs) > 0 {
			ids = append(ids, id)
		}
	}
	return ids
}

// Overdue reports whether the observation did not wait for the host's response, so that its facts are from an earlier one.
func (o *Observation) Overdue(id model.HostID) bool { return o.Pending[id] }

// LoggedIn returns the hosts in the file that responded over SSH, sorted.
func (o *Observation) LoggedIn() []model.HostID {
	return slices.DeleteFunc(o.Goal.IDs(), func(id model.HostID) bool {
		return o.Facts[id].Err != nil || o.Goal.Host(id).Origin == model.Elsewhere
	})
}
