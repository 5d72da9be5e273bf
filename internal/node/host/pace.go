package host

import (
	"context"
	"sync/atomic"
	"time"
)

// Timeouts for TCP connections. A host's kernel responds to a SYN at once however busy the host is, so only packet loss and distance cost
// time. Linux retransmits a SYN after 1 s and 3 s (RFC 6298, section 2; tcp(7), tcp_syn_retries). dialTimeout allows three SYNs.
// quietAfter allows two, which is enough for a round trip of 0.6 s (a satellite link) with the first SYN lost.
const (
	dialTimeout   = 5 * time.Second
	quietAfter    = 2 * time.Second
	quickResponse = 200 * time.Millisecond
)

// Timeouts for logins. The kernel accepts connections even if the host's processes hang. A server that sends nothing during login gets
// silenceFactor times as long as the slowest other login took, but at least minSilence.
const (
	silenceFactor = 20
	minSilence    = 6 * time.Second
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
// lastRead returns when it last sent data.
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
			if d := time.Duration(p.slowest.Load()); d > 0 && time.Since(lastRead()) > max(minSilence, silenceFactor*d) {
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

// limit returns a context for a dial that ends after limit, or after quietAfter if another host has responded quickly.
func (p *Pace) limit(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	if p == nil {
		return ctx, cancel
	}
	timer := time.AfterFunc(quietAfter, func() {
		if q := p.quickest.Load(); q != 0 && q < int64(quickResponse) {
			cancel()
		}
	})
	return ctx, func() { timer.Stop(); cancel() }
}
