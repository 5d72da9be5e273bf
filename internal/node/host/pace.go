package host

import (
	"context"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/internal/util/limits"
)

// quickResponse is the longest time for a TCP connection that shows the route to be fast.
const quickResponse = 200 * time.Millisecond

// Timeouts for logins. The kernel accepts connections even if the host's processes hang. A server that sends nothing during login gets
// silenceFactor times as long as the slowest other login took, but at least limits.QuietLogin.
const (
	silenceFactor = 20
	silenceTick   = 200 * time.Millisecond
)

// Pace is shared by hosts that are dialed concurrently over the same route: directly, or through the same jump host. Once one of them has
// responded quickly, the others get 2 s instead of 5, because the route cannot be the cause of their delay. If all are far away, each
// gets the full DialTimeout. Logins are limited similarly, based on the slowest so far.
type Pace struct {
	quickest atomic.Int64 // the fastest connect, in nanoseconds; 0 if there was none
	slowest  atomic.Int64 // the slowest login, likewise
}

// loggedIn records how long a login took.
func (p *Pace) loggedIn(d time.Duration) {
	if p == nil {
		return
	}
	for d = max(d, 1); ; {
		was := p.slowest.Load()
		if was >= int64(d) || p.slowest.CompareAndSwap(was, int64(d)) {
			return
		}
	}
}

// withIdleTimeout returns a context that is canceled if the server sends nothing for too long during login, compared with other hosts.
// lastRead returns when it last sent data, by limits.Now.
func (p *Pace) withIdleTimeout(ctx context.Context, lastRead func() time.Time) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	if p == nil {
		return ctx, cancel
	}
	go func() {
		tick := time.NewTicker(silenceTick)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
			if d := time.Duration(p.slowest.Load()); d > 0 && limits.Since(lastRead()) > max(limits.Stretch(limits.QuietLogin), silenceFactor*d) {
				cancel()
				return
			}
		}
	}()
	return ctx, cancel
}

// took records how long a connect took.
func (p *Pace) took(d time.Duration) {
	if p == nil {
		return
	}
	for d = max(d, 1); ; {
		was := p.quickest.Load()
		if was != 0 && was <= int64(d) || p.quickest.CompareAndSwap(was, int64(d)) {
			return
		}
	}
}

// limit returns a context for a dial that ends after limit, or after limits.QuietDial if another host has responded quickly.
func (p *Pace) limit(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := limits.With(ctx, limit)
	if p == nil {
		return ctx, cancel
	}
	timer := time.AfterFunc(limits.Stretch(limits.QuietDial), func() {
		if q := p.quickest.Load(); q != 0 && q < int64(quickResponse) {
			cancel()
		}
	})
	return ctx, func() { timer.Stop(); cancel() }
}
