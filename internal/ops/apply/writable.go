package apply

import (
	"context"
	"errors"
	"slices"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/engine"
)

// UnwritableError means that a recovery is complete, but a write to the API failed afterwards.
type UnwritableError struct {
	write    error
	Deferred error // an engine.DeferredError if steps also remain for hosts that do not respond
}

func (e UnwritableError) Error() string { return "a test write to the API failed: " + e.write.Error() }
func (e UnwritableError) Unwrap() error { return e.write }

// writePatience covers load balancers and API servers that are still reconnecting to the members that have just joined.
const writePatience = 20 * time.Second

// recovers reports whether the change carries out a recovery of etcd, or completes one that was interrupted.
func (c *Change) recovers() bool {
	have := c.Seen.Have
	return c.Seen.Goal.Recovery != nil ||
		slices.ContainsFunc(have.Critical(), func(id model.HostID) bool { return have.Hosts[id].Etcd.Recovery.IsBinding() })
}

// thenWrite runs change, and then checks that the cluster accepts a write. Health checks only read.
func thenWrite(ctx context.Context, e *engine.Engine, change func() error, write func(context.Context) error) error {
	events := e.Events
	var finished []engine.Event // held back, because event consumers treat it as success
	if events != nil {
		e.Events = func(ev engine.Event) {
			if ev.Kind == engine.Finished {
				finished = append(finished, ev)
			} else {
				events(ev)
			}
		}
	}
	err := change()
	if e.Events = events; err != nil && !errors.As(err, new(engine.DeferredError)) {
		return err
	}
	failed := write(ctx)
	for end := time.Now().Add(writePatience); failed != nil && time.Now().Before(end); failed = write(ctx) {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Second):
		}
	}
	if failed != nil {
		return UnwritableError{failed, err}
	}
	if events != nil {
		events(engine.Event{At: time.Now().UTC(), Run: e.RunID(), Kind: engine.Note, Text: "verified that the cluster accepts writes"})
	}
	for _, ev := range finished {
		events(ev)
	}
	return err
}

func (c *Change) tryWrite(ctx context.Context) error {
	api, err := c.op.Engine.API(ctx, c.op.Engine.LastObserved())
	if err != nil {
		return err
	}
	return kubeapi.ExplainWebhook(ctx, api.Raw, api.TryWrite(ctx))
}
