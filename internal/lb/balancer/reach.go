package balancer

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"time"

	"quorate.dev/quorate/internal/lb/relay"
	"quorate.dev/quorate/internal/lb/wire"
	"quorate.dev/quorate/internal/util/lists"
)

const (
	// hedgeDial and hedgeAnswer are how long a backend may take to accept a connection and to respond to a ClientHello before a
	// second attempt starts in parallel.
	hedgeDial   = 150 * time.Millisecond
	hedgeAnswer = 300 * time.Millisecond
	// lastTimeout replaces reachTimeout when no backend is known to be healthy.
	lastTimeout = time.Second
	// Hedged attempts have a budget, so that the load does not double when all backends are slow: a tenth of the connections, with
	// a burst of 100.
	hedgeCost, hedgeGain, hedgeBurst = 10, 1, 1000
)

// reachTimeout limits all attempts of one connection together. Tests raise it.
var reachTimeout = 10 * time.Second

var errEnded = errors.New("the server closed the connection without responding")

// attempt is one try to reach a backend for a session.
type attempt struct {
	backend *backend
	sock    *relay.Sock
	text    []byte // the first bytes to send; nil until the attempt may write
	rest    []byte // the part not yet written
	first   []byte // the server's first bytes, pooled
}

// resume continues until the server has responded to the ClientHello or, if the first bytes cannot be replayed, has accepted the
// connection. When a stage times out, it returns os.ErrDeadlineExceeded and may be called again.
func (a *attempt) resume(s *session, st start, stage func(time.Duration) time.Time) error {
	if !st.replay {
		a.sock.SetDeadline(stage(hedgeDial))
		return a.sock.Connect(a.backend.at)
	}
	if a.text == nil {
		a.prepare(s, st)
	}
	if len(a.rest) > 0 {
		// The write waits for the connection, and fails if that fails.
		a.sock.SetDeadline(stage(hedgeDial))
		n, err := a.sock.Write(a.rest)
		a.rest = a.rest[n:]
		if err != nil {
			return err
		}
	}
	a.sock.SetDeadline(stage(hedgeAnswer))
	first, err := a.sock.ReadPooled()
	if err == nil && first == nil {
		err = errEnded
	}
	a.first = first
	return err
}

// prepare prepends a PROXY header, if configured.
func (a *attempt) prepare(s *session, st start) {
	a.text = st.bytes
	if s.way.proxy.Load() {
		client, local := s.Client.Addresses()
		a.text = wire.ProxyHeader(make([]byte, 0, wire.MaxProxyHeader+len(st.bytes)), client, local)
		a.text = append(a.text, st.bytes...)
	}
	a.rest = a.text
}

func (a *attempt) drop() {
	a.sock.Reset()
	relay.Give(a.first)
	a.first = nil
	a.backend.tries.Add(-1)
}

// reach connects a session to a server. The first attempt nearly always succeeds in time, and needs no goroutine or channel.
func (w *way) reach(s *session, st start) *attempt {
	backends := *w.backends.Load()
	tried := make([]bool, len(backends))
	w.gain()
	for {
		a, down := w.attempt(s, backends, tried, tierNever)
		if a == nil {
			return nil
		}
		err := a.resume(s, st, func(d time.Duration) time.Time { return time.Now().Add(d) })
		if errors.Is(err, os.ErrDeadlineExceeded) {
			w.watcher.Suspect(a.backend.key)
			a = w.race(s, st, a, backends, tried, down)
			if a == nil {
				return nil
			}
			err = nil
		}
		if err == nil && !st.replay {
			// From here on, the bytes cannot be replayed to another server.
			a.prepare(s, st)
			a.sock.SetDeadline(time.Now().Add(reachTimeout))
			if _, err := a.sock.Write(a.rest); err != nil {
				a.drop()
				return nil
			}
		}
		if err == nil {
			return a
		}
		w.failed(a)
	}
}

func (w *way) failed(a *attempt) {
	a.backend.counts.DialFailed.Add(1)
	w.watcher.Suspect(a.backend.key)
	a.drop()
}

// attempt starts a connection to the best untried backend in a tier better than the given one. down reports that no backend is
// known to be healthy.
func (w *way) attempt(s *session, backends []*backend, tried []bool, before int) (a *attempt, down bool) {
	for {
		var space [16]candidate
		candidates := space[:0]
		slow := w.slowStart.Load()
		now := int64(0)
		for i, b := range backends {
			c := candidate{tier: int(b.tier.Load()), sessions: b.tries.Load(), share: 1}
			if tried[i] || c.tier >= before || w.strict.Load() && c.tier > tierNotReady {
				c.tier = tierNever
			} else if back := b.back.Load(); back != 0 {
				if now == 0 {
					now = time.Now().UnixNano()
				}
				c.share = rampUp(time.Duration(now-back), time.Duration(slow))
			}
			candidates = append(candidates, c)
		}
		i := pick(candidates, rand.Float64)
		if i < 0 {
			return nil, false
		}
		b := backends[i]
		tried[i] = true
		sock, err := relay.Dial(b.at, s.Client)
		if err != nil {
			b.counts.DialFailed.Add(1)
			w.watcher.Suspect(b.key)
			continue
		}
		b.tries.Add(1)
		return &attempt{backend: b, sock: sock}, candidates[i].tier > tierLeaving || b.view.Load().Held != ""
	}
}

type outcome struct {
	*attempt
	err error
}

// race starts further attempts, one after another, beside a slow first one. The first to respond wins.
func (w *way) race(s *session, st start, slow *attempt, backends []*backend, tried []bool, down bool) *attempt {
	patience := reachTimeout
	if down {
		patience = lastTimeout
	}
	limit := time.Now().Add(patience)
	ends := time.NewTimer(patience)
	defer ends.Stop()
	ticks := time.NewTicker(hedgeDial)
	defer ticks.Stop()
	outcomes := make(chan outcome, len(backends))
	var running []*attempt
	run := func(a *attempt) {
		running = append(running, a)
		go func() {
			outcomes <- outcome{a, a.resume(s, st, func(time.Duration) time.Time { return limit })}
		}()
	}
	// While an attempt may still win, hedge only with healthy backends: an unready one might respond sooner, but be useless.
	hedge := func() {
		if !w.spend() {
			return
		}
		a, _ := w.attempt(s, backends, tried, tierNotReady)
		if a == nil {
			w.budget.Add(hedgeCost)
			return
		}
		a.backend.counts.Hedged.Add(1)
		run(a)
	}
	defer func() { closeLosers(running, outcomes) }()
	st.detach(slow)
	run(slow)
	hedge()
	for len(running) > 0 {
		select {
		case o := <-outcomes:
			running = lists.Without(running, []*attempt{o.attempt})
			if o.err == nil {
				return o.attempt
			}
			w.failed(o.attempt)
			before := tierNotReady
			if len(running) == 0 {
				before = tierNever
			}
			if a, _ := w.attempt(s, backends, tried, before); a != nil {
				run(a)
			}
		case <-ticks.C:
			hedge()
		case <-ends.C:
			return nil
		}
	}
	return nil
}

// detach gives the racing attempts a copy of the session's bytes, because a loser may still be writing after the session's buffer
// has been reused.
func (st *start) detach(slow *attempt) {
	st.bytes = bytes.Clone(st.bytes)
	if len(slow.text) == len(st.bytes) { // without a PROXY header
		slow.rest = st.bytes[len(st.bytes)-len(slow.rest):]
	}
}

// closeLosers cancels the remaining attempts. Their goroutines own the buffers, so it waits for them in the background.
func closeLosers(running []*attempt, outcomes chan outcome) {
	if len(running) == 0 {
		return
	}
	for _, a := range running {
		a.sock.Reset()
	}
	go func() {
		for range running {
			(<-outcomes).drop()
		}
	}()
}

// gain and spend maintain the hedging budget.
func (w *way) gain() {
	if w.budget.Load() < hedgeBurst {
		w.budget.Add(hedgeGain)
	}
}

func (w *way) spend() bool {
	if w.budget.Add(-hedgeCost) >= 0 {
		return true
	}
	w.budget.Add(hedgeCost)
	return false
}
