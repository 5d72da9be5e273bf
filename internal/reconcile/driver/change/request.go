package change

import (
	"context"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/lists"
)

// Request says what to change on the host of an Env.
type Request struct {
	Want *model.Host
	Set  []model.Component // the components to bring to their state in Want
	// Conflicts are the components that must stop first.
	Conflicts []model.Component
	// Restarts are those in Set that must restart, although they normally reload.
	Restarts []model.Component
	// Pods are the static pods to stop while the kubelet is stopped, in the order in which they start.
	Pods []model.Component
}

// Func carries out a request, or one part of it. It can be repeated after any interruption.
type Func func(context.Context, remote.Env, Request) error

// InOrder carries out the parts of a request, and stops at the first one that fails.
func InOrder(ctx context.Context, e remote.Env, r Request, parts ...Func) error {
	for _, part := range parts {
		if err := part(ctx, e, r); err != nil {
			return err
		}
	}
	return nil
}

// services returns the desired services of the components in Set.
func (r Request) services(e remote.Env) []*service.Service {
	return lists.Map(r.Set, func(v model.Component) *service.Service { return e.Goal.Host(e.ID()).Services[v] })
}

// Outdated returns the components in Set whose files differ from the desired ones.
func (r Request) Outdated(e remote.Env) []model.Component {
	have := e.Have.At(e.ID())
	return lists.Where(r.Set, func(v model.Component) bool { return !model.Same(have.Components[v].Disk, r.Want.Components[v].Disk) })
}
