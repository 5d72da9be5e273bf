package engine

import (
	"context"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
)

// await lets a service finish starting before its host is observed again, because observations would slow it down.
func (r *running) await(ctx context.Context) {
	a, can := r.step.(interface {
		Await(context.Context, remote.Env)
	})
	if can {
		a.Await(ctx, r.env)
	}
}

// awaited returns the hosts to observe for pending effects, and whether other effects need a query to an API server.
func (w *work) awaited(ob *observe.Observation) (hosts map[model.HostID]bool, api bool) {
	hosts = map[model.HostID]bool{}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range w.active {
		switch {
		case !r.did:
		case r.about.Kind == "add-voter": // the other members have lost quorum, and queries to them would time out
			for _, id := range ob.Have.Critical() {
				hosts[id] = true
			}
		case ob.API.Err == nil && !r.seenMidway(ob) && toldByAPI(r.step, ob.Have):
			api = true
		default:
			hosts[r.about.Host] = true
		}
	}
	return hosts, api
}

// seenMidway reports whether the step's host was last probed while Do was running. Its effect may then be visible, although the rest of its
// work is not, which would look like a reason for further steps.
func (r *running) seenMidway(ob *observe.Observation) bool {
	at := ob.Facts[r.about.Host].At
	return at.After(r.begun) && at.Before(r.applied())
}

// toldByAPI reports whether all that is missing of a step's effect comes from the API: the host's Node, or the cluster's objects.
func toldByAPI(s plan.Step, have model.Cluster) bool {
	id := s.About().Host
	then := have.Only(id)
	s.Effect(&then)
	is, will := have.Hosts[id], then.Hosts[id]
	will.Node = is.Node
	return is == will && then.CAsCreated == have.CAsCreated
}
