package limits

import (
	"context"
	"io"
	"sync"
	"time"
)

// recheck is the shortest time after which a timer that fired early is checked again. It keeps a paused one from spinning.
const recheck = 10 * time.Millisecond

// timer is a context whose end can be postponed. It has its own channel, so that contexts derived from it report DeadlineExceeded
// rather than Canceled.
type timer struct {
	context.Context
	period time.Duration // stretched
	idle   bool          // progress restarts the period
	done   chan struct{}

	mu    sync.Mutex
	end   time.Time // by Now
	alarm *time.Timer
	err   error
}

type timerKey struct{}

// With is like context.WithTimeout.
func With(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	return start(ctx, Stretch(limit), false)
}

// Idle returns a context that expires once Progressed has not been called for the length of the limit. It has no deadline.
func Idle(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	return start(ctx, Stretch(limit), true)
}

// Fixed returns a context with a deadline, for work that cannot report progress. That is the end of the enclosing Idle limit, or else the
// deadline of ctx, or else the end of fallback. Extra time restarts an Idle limit and is added to it, or to fallback.
func Fixed(ctx context.Context, fallback, extra time.Duration) (context.Context, context.CancelFunc) {
	if t := innermostIdle(ctx); t != nil {
		if extra > 0 {
			t.extend(t.period + Stretch(extra))
		}
		return start(ctx, t.remaining(), false)
	}
	if _, set := ctx.Deadline(); set {
		return ctx, func() {}
	}
	return With(ctx, fallback+extra)
}

func start(parent context.Context, period time.Duration, idle bool) (context.Context, context.CancelFunc) {
	t := &timer{Context: parent, period: period, idle: idle, done: make(chan struct{}), end: Now().Add(period)}
	t.mu.Lock()
	t.alarm = time.AfterFunc(period, t.ring)
	t.mu.Unlock()

	detach := context.AfterFunc(parent, func() { t.stop(parent.Err()) })
	if err := parent.Err(); err != nil {
		t.stop(err)
	} else if period <= 0 {
		t.stop(context.DeadlineExceeded)
	}
	return t, func() {
		detach()
		t.stop(context.Canceled)
	}
}

func (t *timer) Done() <-chan struct{} { return t.done }

func (t *timer) Err() error {
	if err := t.Context.Err(); err != nil { // do not wait for the goroutine that passes it on
		t.stop(err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.err
}

// Deadline returns when the context will expire unless it is postponed.
func (t *timer) Deadline() (time.Time, bool) {
	outer, set := t.Context.Deadline()
	own := time.Now().Add(t.remaining())
	if t.idle || (set && outer.Before(own)) {
		return outer, set
	}
	return own, true
}

func (t *timer) Value(key any) any {
	if key == (timerKey{}) {
		return t
	}
	return t.Context.Value(key)
}

func (t *timer) remaining() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.end.Sub(Now())
}

func (t *timer) ring() {
	left := t.remaining()
	if left <= 0 {
		t.stop(context.DeadlineExceeded)
		return
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	if t.err == nil {
		t.alarm.Reset(max(left, recheck))
	}
}

func (t *timer) stop(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.err == nil {
		t.err = err
		t.alarm.Stop()
		close(t.done)
	}
}

// extend moves the end to at least d from now.
func (t *timer) extend(d time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if end := Now().Add(d); end.After(t.end) {
		t.end = end
	}
}

// enclosing returns the timers of a context, innermost first. It leaves out those that it has outlived (context.WithoutCancel).
func enclosing(ctx context.Context) (timers []*timer) {
	for {
		t, found := ctx.Value(timerKey{}).(*timer)
		if !found || t.Err() != nil {
			return timers
		}
		timers = append(timers, t)
		ctx = t.Context
	}
}

func innermostIdle(ctx context.Context) *timer {
	for _, t := range enclosing(ctx) {
		if t.idle {
			return t
		}
	}
	return nil
}

type observerKey struct{}

// OnProgress returns a context in which Progressed also calls f.
func OnProgress(ctx context.Context, f func()) context.Context {
	return context.WithValue(ctx, observerKey{}, f)
}

// Progressed restarts the innermost Idle limit. It leaves outer ones alone, or a loop that polls would never end.
func Progressed(ctx context.Context) {
	if t := innermostIdle(ctx); t != nil {
		t.extend(t.period)
	}
	if f, found := ctx.Value(observerKey{}).(func()); found {
		f()
	}
}

// Exempt takes time that was spent on receiving data out of all limits of a context.
func Exempt(ctx context.Context, spent time.Duration) {
	for _, t := range enclosing(ctx) {
		t.mu.Lock()
		t.end = t.end.Add(spent)
		t.mu.Unlock()
	}
}

// Reader returns a reader that calls Progressed whenever it has read something.
func Reader(ctx context.Context, r io.Reader) io.Reader {
	return progressReader{r, func() { Progressed(ctx) }}
}

type progressReader struct {
	io.Reader
	report func()
}

func (p progressReader) Read(b []byte) (int, error) {
	n, err := p.Reader.Read(b)
	if n > 0 {
		p.report()
	}
	return n, err
}
