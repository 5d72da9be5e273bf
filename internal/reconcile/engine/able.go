package engine

import (
	"context"
	"errors"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/membership"
	"quorate.dev/quorate/internal/util/lists"
)

// unable returns the reasons why a plan cannot be carried out that its steps' preconditions cannot see.
func (e *Engine) unable(ctx context.Context, ob *observe.Observation, p plan.Plan) []plan.Refused {
	return append(unsupportedJoins(ob, p), e.cannotSave(ctx, ob, p)...)
}

// cannotSave refuses the removal of an etcd member if a voter could not save the snapshot that precedes it, which would otherwise fail late
// in the run. Only hosts with hand-written units can lack etcd's tools.
func (e *Engine) cannotSave(ctx context.Context, ob *observe.Observation, p plan.Plan) []plan.Refused {
	var leaves *plan.About
	for _, st := range p.Stages {
		for _, s := range st.Steps {
			if a := s.About(); a.Kind == "remove-member" {
				leaves = &a
			}
		}
	}
	if leaves == nil {
		return nil
	}
	voters := lists.Where(ob.Have.Critical(), func(id model.HostID) bool {
		return ob.Have.Hosts[id].Up() && ob.Have.Hosts[id].Etcd.Member.Is(model.Voter) && e.observer.Hosts[id] != nil
	})
	errs := make([]error, len(voters))
	host.Each(voters, func(i int, id model.HostID) {
		errs[i] = membership.CanSave(ctx, e.observer.Hosts[id], ob.Goal.LayoutOn(id))
	})
	var out []plan.Refused
	for i, id := range voters {
		if errs[i] != nil {
			about := *leaves
			about.Host = id
			out = append(out, plan.Refused{Step: about, Err: plan.OperatorError{Err: errors.New(host.Reason(errs[i], string(id)))}})
		}
	}
	return out
}
