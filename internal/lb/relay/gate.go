package relay

import (
	"sync"
	"sync/atomic"
	"time"
)

// Gate pauses the data from the clients of many pairs, which waits in their sockets meanwhile. Responses still pass. The zero value and
// nil are open.
type Gate struct {
	closed atomic.Bool

	mu      sync.Mutex
	expiry  *time.Timer
	waiting map[*Pair]struct{}
}

// Close pauses until Open is called, or at most for limit. Closing a closed gate does not extend that time.
func (g *Gate) Close(limit time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.closed.Swap(true) {
		g.expiry, g.waiting = time.AfterFunc(limit, g.Open), map[*Pair]struct{}{}
	}
}

// Open forwards the data that has been waiting.
func (g *Gate) Open() {
	g.mu.Lock()
	waiting := g.waiting
	if g.waiting = nil; g.closed.Swap(false) {
		g.expiry.Stop()
	}
	g.mu.Unlock()
	for p := range waiting {
		p.resume()
	}
}

// holds reports whether a pair must wait. If so, Open resumes it.
func (g *Gate) holds(p *Pair) bool {
	if g == nil || !g.closed.Load() {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.waiting != nil {
		g.waiting[p] = struct{}{}
	}
	return g.waiting != nil
}
