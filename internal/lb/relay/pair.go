package relay

import (
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// halfClosed is how long the other direction may be idle after one has ended. Kubernetes clients close both.
	halfClosed = 30 * time.Second
	// turn is the number of reads that one pair gets before the others have their turn.
	turn = 16
)

// Counter counts bytes. It may be shared by many pairs.
type Counter = atomic.Int64

// Pair relays data between two sockets.
type Pair struct {
	Client, Server       *Sock
	FromClient, ToClient *Counter
	Gate                 *Gate // may be nil

	mu    sync.Mutex
	up    half // from the client
	down  half // to the client
	asks  bool // the last bytes came from the client
	ended bool
	done  func()
	again bool        // it is in the loop's again list
	quiet *time.Timer // runs when one direction has ended
	moved int64       // the byte count when quiet was set
}

// Run relays in the background until both directions have ended, one has failed, or Reset is called. It then calls done, once.
func (p *Pair) Run(done func()) {
	p.mu.Lock()
	p.done = done
	if p.ended {
		p.mu.Unlock()
		done()
		return
	}
	p.up = half{from: p.Client, to: p.Server, count: p.FromClient, edge: p.Client.join(p), writable: true}
	p.down = half{from: p.Server, to: p.Client, count: p.ToClient, edge: p.Server.join(p), writable: true}
	p.mu.Unlock()
	p.resume()
}

// resume forwards the data that is available, and leaves what exceeds one turn to the loop.
func (p *Pair) resume() {
	if p.on(nil, 0) {
		p.Client.rearm()
		p.Server.rearm()
	}
}

// Moved returns the bytes relayed in both directions, and whether the last came from the client, which may then be waiting for a
// response.
func (p *Pair) Moved() (bytes int64, asks bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.up.moved + p.down.moved, p.asks
}

// Sent returns the bytes relayed from the client.
func (p *Pair) Sent() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.up.moved
}

// Reset aborts both connections.
func (p *Pair) Reset() { p.finish(true) }

// Close closes both connections gracefully.
func (p *Pair) Close() { p.finish(false) }

// CloseAt is Close, unless the byte count has changed or data from the client is waiting to be read. It therefore never interrupts
// a new request.
func (p *Pair) CloseAt(moved int64) (closed bool) {
	p.mu.Lock()
	if p.ended || p.up.moved+p.down.moved != moved || p.Client.unread() {
		p.mu.Unlock()
		return false
	}
	done := p.endLocked(false)
	p.mu.Unlock()
	if done != nil {
		done()
	}
	return true
}

func (p *Pair) finish(reset bool) {
	p.mu.Lock()
	done := p.endLocked(reset)
	p.mu.Unlock()
	if done != nil {
		done()
	}
}

// endLocked closes both sockets, and returns a function to call after p is unlocked.
func (p *Pair) endLocked(reset bool) (done func()) {
	if p.ended {
		return nil
	}
	p.ended = true
	p.up.release()
	p.down.release()
	if p.quiet != nil {
		p.quiet.Stop()
	}
	p.Client.close(reset)
	p.Server.close(reset)
	return p.done
}

// on handles an event on one of the sockets, and reports whether data is left after this turn.
func (p *Pair) on(s *Sock, event uint32) (more bool) {
	p.mu.Lock()
	if p.ended {
		p.mu.Unlock()
		return false
	}
	if s != nil {
		p.up.on(s, event)
		p.down.on(s, event)
	}
	var done func()
	upBefore, downBefore := p.up.moved, p.down.moved
	up, upErr := p.up.move(&p.down, p.up.readable && p.Gate.holds(p))
	down, downErr := p.down.move(&p.up, false)
	if p.up.moved != upBefore {
		p.asks = true
	} else if p.down.moved != downBefore {
		p.asks = false
	}
	switch {
	case upErr != 0 || downErr != 0:
		done = p.endLocked(true)
	case p.up.shut && p.down.shut:
		done = p.endLocked(false)
	case (p.up.shut || p.down.shut) && p.quiet == nil:
		p.moved = p.up.moved + p.down.moved
		p.quiet = time.AfterFunc(halfClosed, p.halfCloseExpired)
	}
	more = (up || down) && !p.ended
	p.mu.Unlock()
	if done != nil {
		done()
	}
	return more
}

// halfCloseExpired is called halfClosed after one direction has ended. If the other is still active, it may continue.
func (p *Pair) halfCloseExpired() {
	p.mu.Lock()
	if moved := p.up.moved + p.down.moved; moved != p.moved && !p.ended {
		p.moved = moved
		p.quiet.Reset(halfClosed)
		p.mu.Unlock()
		return
	}
	p.mu.Unlock()
	p.Reset()
}

const (
	gone  = unix.EPOLLRDHUP | broke
	comes = unix.EPOLLIN | gone
	goes  = unix.EPOLLOUT | broke
)
