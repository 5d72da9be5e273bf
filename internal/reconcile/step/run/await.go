package run

import (
	"context"
	"slices"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/component"
)

// awaitTime is the longest that Await waits.
const awaitTime = 20 * time.Second

// Await returns when the components that the step has started appear to serve, or after awaitTime, which is extended while a learner
// receives data. It only avoids needless observations: the next observation decides whether the step is done.
func (s Step) Await(ctx context.Context, e remote.Env) {
	if e.Goal.Layout.Origins.Cloned(s.Set[0]) { // adopted processes may have any name, and require a client certificate
		return
	}
	watched := component.Watched(e.Goal.Layout)
	var started []service.Watch
	for _, v := range slices.Concat(s.Set, s.pods) {
		if v == model.Etcd || v == model.APIServer || watched[v].Silent { // the others are up when Do returns
			started = append(started, watched[v])
		}
	}
	await := func() { _ = service.Await(ctx, e.Host, e.Goal.Layout, started, awaitTime) } // the next observation notices a lost host
	if t, found := s.receiving(ctx, e); found {
		follow(ctx, e, t, await)
		return
	}
	await()
}
