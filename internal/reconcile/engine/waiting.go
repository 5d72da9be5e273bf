package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
	"quorate.dev/quorate/internal/util/seconds"
)

const (
	// patience is how long a step runs before its first Waiting event, and the interval at which evidence is collected.
	patience = 15 * time.Second
	// remindEvery is how often a report that has not changed is repeated.
	remindEvery = time.Minute
	// settledAfter is how long evidence must have stayed the same for a timeout not to be retried.
	settledAfter = 2 * time.Minute
	// loadedMore is how many more bytes a starting server must have loaded for that to count as progress.
	loadedMore = 64 << 20
)

const noEffectYet = "the change is made, but has not taken effect yet"

// wait is what a running step is waiting for.
type wait struct {
	mu       sync.Mutex
	reason   string
	command  func() string // the command that Do is running on a host
	applied  time.Time     // when Do succeeded
	sent     time.Time     // when it last reported progress
	advanced time.Time     // when a transfer or a starting server last made progress
	loaded   int64         // Evidence.Loaded at that time
	evidence remote.Evidence
	changed  time.Time // when the evidence last changed
}

func (w *wait) update(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

func (w *wait) set(reason string) { w.update(func() { w.reason = reason }) }

// notYet extracts the reason from an error that wraps remote.ErrNotYet.
func notYet(err error) string {
	if err == remote.ErrNotYet {
		return "the cluster is not ready for this step yet"
	}
	if early, ok := err.(remote.NotYetError); ok { // a wrapped one keeps its context
		return early.Reason.Error()
	}
	return err.Error()
}

// report emits Waiting events for a step until ctx ends.
func (e *Engine) report(ctx context.Context, r *running) {
	var last Event
	for pause(ctx, patience) == nil {
		r.collect(ctx)
		ev := Event{At: time.Now(), Kind: Waiting, Step: &r.about, Took: seconds.Seconds(time.Since(r.begun))}
		uploading := false
		r.wait.update(func() {
			ev.Text, ev.Evidence, uploading = r.wait.reason, r.wait.evidence.Lines, time.Since(r.wait.sent) < patience
			if ev.Text == "" && r.wait.command != nil {
				if command := r.wait.command(); command != "" {
					ev.Text = "a command is still running on " + command
				}
			}
		})
		ev.Text = plain.Line(cmp.Or(ev.Text, "it is still in progress"))
		same := ev.Text == last.Text && slices.Equal(ev.Evidence, last.Evidence)
		if ctx.Err() == nil && !uploading && (!same || ev.At.Sub(last.At) >= remindEvery) {
			last = ev
			e.tell(ev)
		}
	}
}

// collect gathers the evidence of a step that waits for its effect.
func (r *running) collect(ctx context.Context) {
	s, can := r.step.(remote.Explainer)
	if !can || r.applied().IsZero() {
		return
	}
	ctx, cancel := limits.With(ctx, limits.Explain)
	defer cancel()
	ev := s.Evidence(host.WithProgress(ctx, r.env.Progress), r.env, r.begun)
	ev.Lines = lists.Map(ev.Lines, plain.Line)
	r.wait.update(func() {
		if !slices.Equal(ev.Lines, r.wait.evidence.Lines) {
			r.wait.changed = time.Now()
		}
		if ev.Loaded >= r.wait.loaded+loadedMore {
			if r.wait.loaded > 0 { // the first measurement shows no growth
				r.wait.advanced = time.Now()
			}
			r.wait.loaded = ev.Loaded
		}
		r.wait.evidence = ev
	})
}

func (r *running) applied() (at time.Time) {
	r.wait.update(func() { at = r.wait.applied })
	return at
}

// finalError is a failure that another attempt would only repeat.
type finalError struct{ error }

func (f finalError) Unwrap() error { return f.error }

// giveUp returns an error once it is time to stop waiting for a step's effect. It takes the results of missing, and shows fields only
// in that error.
func (r *running) giveUp(words, fields string) error {
	r.wait.mu.Lock()
	defer r.wait.mu.Unlock()
	r.wait.reason = cmp.Or(words, noEffectYet)
	ev := r.wait.evidence
	withEvidence := func(err error) error { return errors.Join(append([]error{err}, lists.Map(ev.Lines, errors.New)...)...) }
	if ev.Stuck != nil {
		return finalError{withEvidence(ev.Stuck)}
	}
	limit := limits.Stretch(limits.Step)
	if time.Since(r.wait.applied) <= limit || time.Since(r.wait.advanced) <= limit {
		return nil
	}
	err := fmt.Errorf("timed out after %s waiting for it to take effect: %s (%s)", seconds.Seconds(limit), cmp.Or(words, fields), limits.Hint)
	if _, more := r.step.(diagnoser); !more {
		err = withEvidence(err)
	}
	if ev.Settled && time.Since(r.wait.changed) >= settledAfter {
		return finalError{err}
	}
	return err
}

// do calls the step's Do, and retries while that returns remote.ErrNotYet. Uploads and large databases extend its time limit.
func (e *Engine) do(ctx context.Context, r *running) error {
	ctx, cancel := host.WithLimit(host.WithProgress(ctx, r.env.Progress), r.limit)
	defer cancel()
	r.wait.update(func() { r.wait.command = func() string { return host.Running(ctx) } })
	var early error // the last reason to wait
	var since time.Time
	for {
		err := r.step.Do(ctx, r.env)
		switch {
		case errors.Is(err, remote.ErrNotYet):
			early, since = err, cmp.Or(since, time.Now())
		case early == nil || !errors.Is(err, context.DeadlineExceeded) || ctx.Err() == nil:
			return err
		}
		r.waits.Store(true)
		r.wait.set(notYet(early))
		if pause(ctx, pollEvery) != nil || time.Since(since) > limits.Stretch(r.limit) {
			return fmt.Errorf("could not be completed within %s: %w (%s)", seconds.Seconds(limits.Stretch(r.limit)), early, limits.Hint)
		}
	}
}
