package health

import (
	"slices"
	"time"
)

// pending is a check in flight.
type pending struct {
	Question
	at time.Time
}

// good is a successful check: when it was sent, and when the response arrived.
type good struct{ asked, came time.Time }

// down is a pending verdict, which waits for evidence that other backends are healthy.
type down struct {
	to     State
	reason string
	since  time.Time // another backend must have passed a check sent at or after this time
	settle bool      // the cause may be the local network; see provesNetwork
	stands bool      // only new connections fail, so its sessions may continue
	ends   bool      // reset its sessions now, although it is merely unready
	hung   bool      // its host accepts connections
}

// unreached reports whether there is a verdict that the backend is unreachable or unresponsive.
func (d *down) unreached() bool { return d != nil && d.to == Gone && !d.stands }

// backend is the state of one server.
type backend struct {
	name string
	mode Mode

	state     State
	since     time.Time
	reason    string
	down      *down
	extra     time.Duration // extraTime when its state last changed
	spared    bool          // its sessions are reset only after sparedFor
	sparedFor time.Duration

	served      time.Time     // its sessions have received data since then
	silenced    time.Time     // when it became Gone for not responding; zero once it has responded or refused
	hostSilence time.Duration // the longest that its host has been unresponsive since the last response

	open    []pending     // oldest first
	alive   time.Time     // when the latest check that got a response was sent
	heard   time.Time     // the server's last sign of life
	reached time.Time     // the host's last sign of life; it may accept connections for a hung server
	slowest time.Duration // decaying maximum latency on persistent connections, without handshakes
	took    time.Duration // duration of the latest readiness check, with any handshake; 0 if the host did not respond
	ready   time.Time     // like alive, but for readiness checks only
	goods   []good        // newest last; cleared by a failed check
	broken  int           // consecutive broken connections
	count   int           // checks sent
	next    time.Time     // when the next check is due
	stands  bool          // Gone, but its sessions may continue
	cutOff  bool          // its latest response was that it has lost etcd
	doubted time.Time     // its ready responses are ignored until this time
	doubt   string        // why they are ignored

	self, leader string    // the member ID and leader that it last reported
	voted        bool      // it has been Ready as a member
	known        bool      // it has identified itself since it was last Gone
	barred       bool      // it was Barred when it last identified itself
	changed      time.Time // last state change or step of shedding
	silent       time.Time // when a check that timed out was sent
	hung         time.Time // when a readiness check that timed out was sent

	renewed   time.Time    // when readiness was last checked on a new connection
	lost      time.Time    // checks sent before this may have been lost in transit
	excused   bool         // lost was set, and no readiness check has got a response since
	suspected time.Time    // when Suspect last triggered a check
	confirmed [2]time.Time // the latest liveness checks, newest last
}

const keptGoods = 8

func (b *backend) take(id uint64) (pending, bool) {
	for i, a := range b.open {
		if a.ID == id {
			b.open = append(b.open[:i:i], b.open[i+1:]...)
			return a, true
		}
	}
	return pending{}, false
}

// timeCheck records how long a check took, whatever its result.
func (b *backend) timeCheck(a pending, r Result, now time.Time) {
	switch {
	case a.Alive || r == OurFault || a.at.Before(b.ready):
	case r == Unreachable || r == Silence && b.reached.Before(a.at):
		b.took = 0
	default:
		b.took = now.Sub(a.at)
	}
}

// answered records that b responded to the check a. After a period without responses, checks sent in that period may have been lost in
// transit: they do not count as hung, and readiness is checked again. This happens only once until a readiness check gets a
// response, because every liveness check of a slow server ends such a period.
func (b *backend) answered(a pending, now time.Time) {
	if since, _ := b.pendingSince(); now.Sub(since) >= 2*confirm && !since.IsZero() && a.Alive && !b.excused {
		b.hung, b.lost, b.next, b.excused = time.Time{}, now, now, true
	}
	b.alive, b.heard = later(b.alive, a.at), now
	if !a.Fresh {
		b.slowest = max(now.Sub(a.at), b.slowest*7/8)
	}
	if !b.silent.After(b.alive) {
		b.silent = time.Time{}
	}
	if a.Alive {
		return
	}
	b.ready, b.excused = later(b.ready, a.at), false
	if !b.hung.After(b.ready) {
		b.hung = time.Time{}
	}
}

// pendingSince returns when the oldest check since the last response was sent, or zero if there is none.
func (b *backend) pendingSince() (since time.Time, n int) {
	since = b.silent
	if !since.IsZero() {
		n++
	}
	for _, a := range b.open {
		if a.at.After(b.alive) {
			n++
			since = earlier(since, a.at)
		}
	}
	return since, n
}

// unresponsiveFor returns how long the server, and its host, have not responded to checks sent at or after since. The host counts as
// unresponsive only while a new connection is pending: a check on the persistent connection may be waiting for a handshake, and so
// have sent nothing.
func (b *backend) unresponsiveFor(since, now time.Time) (server, host time.Duration) {
	heard := later(since, b.heard)
	if tried := b.triedSince(); !tried.IsZero() {
		host = min(now.Sub(later(heard, b.reached)), now.Sub(tried)+2*confirm)
	}
	return now.Sub(heard), host
}

// triedSince returns the time of the oldest connection attempt since the host's last sign of life, or zero if there is none.
func (b *backend) triedSince() (since time.Time) {
	for _, a := range b.open {
		if a.Alive && a.at.After(b.reached) {
			since = earlier(since, a.at)
		}
	}
	return since
}

// stuck reports whether the server is alive although an older check on the current connection has no response, which suggests that the
// connection is broken.
func (b *backend) stuck() bool {
	since, n := b.hangingSince()
	return n > 0 && b.alive.After(since) && !since.Before(b.renewed)
}

// hangingSince is pendingSince for readiness checks.
func (b *backend) hangingSince() (since time.Time, n int) {
	since = b.hung
	if !since.IsZero() {
		n++
	}
	for _, a := range b.open {
		if !a.Alive && a.at.After(b.ready) && !a.at.Before(b.lost) {
			n++
			since = earlier(since, a.at)
		}
	}
	return since, n
}

// provesNetwork reports whether b has passed a check that was sent after other started failing. If the cause could be our own network,
// other must also have missed a later check, so that it is not removed just as all backends recover.
func (b *backend) provesNetwork(d *down, other *backend, now time.Time) bool {
	if b.state != Ready || b.down != nil {
		return false
	}
	return slices.ContainsFunc(b.goods, func(g good) bool { return !g.asked.Before(d.since) && (!d.settle || other.ignored(g.came, now)) })
}

// ignored reports whether a check sent at or after since has no response.
func (b *backend) ignored(since, now time.Time) bool {
	return slices.ContainsFunc(b.open, func(a pending) bool { return a.at.After(b.alive) && !a.at.Before(since) && now.Sub(a.at) >= settling })
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// earlier returns the earlier of two times, ignoring a zero time.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
