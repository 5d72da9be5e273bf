package engine

import (
	"context"
	"errors"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/remote"
)

// webhookTime is how long rejected writes are retried after the last change to a host, which may bring a webhook's pods back.
const webhookTime = time.Minute

// RejectedError means that the API keeps rejecting a step's writes, and that the steps that need none are done.
type RejectedError struct{ error }

func (r RejectedError) Unwrap() error { return r.error }

// rejections are the steps whose writes the API has rejected. They wait until nothing else can start, because another step may repair
// the cause.
type rejections struct {
	steps   model.Set[string] // by key
	last    FailedError
	rounds  int       // how often nothing else was left, since a step last completed
	changed time.Time // when a step last changed a host
}

// take postpones a step that has failed, and reports whether it did. A webhook that hangs shows only as a timeout.
func (j *rejections) take(r *running) bool {
	rejected := kubeapi.IsRejected(r.err) || r.about.ChangesObjects && errors.Is(r.err, context.DeadlineExceeded)
	waited := r.did || errors.Is(r.err, remote.ErrBlocked) || errors.Is(r.err, remote.ErrNotYet) || time.Since(r.begun) >= r.limit
	if !rejected || waited || j.steps.Has(r.about.Key()) {
		return false
	}
	j.steps, j.last = j.steps.With(r.about.Key()), FailedError{r.about, r.err}
	return true
}

func (j *rejections) completed(r *running) {
	if j.rounds = 0; !r.about.ChangesObjects {
		j.changed = time.Now()
	}
}

// retryRejected lets the postponed steps start again, or ends the run.
func (w *work) retryRejected(ctx context.Context, ob *observe.Observation) (*observe.Observation, error) {
	j := &w.rejected
	if j.rounds++; j.rounds >= maxFailures && time.Since(j.changed) > webhookTime {
		if api := w.AnyAPI(ctx, ob); api != nil {
			j.last.Err = kubeapi.ExplainWebhook(ctx, api.Raw, j.last.Err)
		}
		return nil, errors.Join(w.gaveUp.err(), RejectedError{j.last})
	}
	j.steps = model.Set[string]{}
	if err := pause(ctx, time.Duration(j.rounds-1)*2*steadyPause); err != nil {
		return nil, err
	}
	return w.eyes.Glance(ctx, false)
}
