package health

import (
	"slices"
	"time"
)

// Machine schedules and interprets the health checks of one listener's backends. It is not safe for concurrent use.
type Machine struct {
	settings Settings
	backends []*backend
	lastID   uint64
	do       Do
	askAll   bool      // a backend is failing, so check the others immediately
	due      time.Time // when the next Tick was due
	lags     int
	trouble  trouble
}

// New returns a machine without backends.
func New(s Settings) *Machine { return &Machine{settings: s} }

// Lags returns how often this process was late.
func (m *Machine) Lags() int { return m.lags }

// Interval returns the time between two checks of one backend.
func (m *Machine) Interval() time.Duration { return m.settings.Interval }

// Due returns when to call Tick next.
func (m *Machine) Due() time.Time { return m.due }

// Set changes the settings and backends. Backends that remain keep their state. modes lists those that are not in normal use.
func (m *Machine) Set(s Settings, names []string, modes map[string]Mode, now time.Time) Do {
	m.lag(now)
	m.settings = s
	old := m.backends
	m.backends = nil
	for _, name := range names {
		i := slices.IndexFunc(old, func(b *backend) bool { return b.name == name })
		b := &backend{name: name, since: now, next: now, reason: "not checked yet"}
		if i >= 0 {
			b = old[i]
			b.next = earlier(b.next, now.Add(s.Interval))
		}
		if b.mode != modes[name] {
			b.mode, b.changed = modes[name], now
		}
		m.backends = append(m.backends, b)
	}
	return m.flush(now)
}

// Tick handles everything that is due.
func (m *Machine) Tick(now time.Time) Do {
	m.lag(now)
	return m.flush(now)
}

// lag detects that this process is late: it was stopped or starved of CPU, or the machine slept. Responses may be waiting, so the
// delay does not count against the backends.
func (m *Machine) lag(now time.Time) {
	late := now.Sub(m.due)
	if m.due.IsZero() || late <= lag {
		return
	}
	m.lags++
	m.trouble.stalls.note(late, now)
	for _, b := range m.backends {
		for i := range b.open {
			b.open[i].at = b.open[i].at.Add(late)
		}
		for _, t := range []*time.Time{&b.silent, &b.hung} {
			if !t.IsZero() {
				*t = t.Add(late)
			}
		}
	}
	m.due = now
}

// Suspect checks a backend immediately, because a client failed to reach it or its persistent connection broke.
func (m *Machine) Suspect(name string, now time.Time) Do {
	m.lag(now)
	if b := m.find(name); b != nil && b.state == Ready && !now.Before(b.suspected.Add(suspectEvery)) {
		if since, _ := b.pendingSince(); since.IsZero() {
			b.suspected = now
			m.sendCheck(b, Question{Fresh: true}, now)
		}
	}
	return m.flush(now)
}

// Overdue reports whether a backend's response is so late that its last sign of life matters.
func (m *Machine) Overdue(name string, now time.Time) bool {
	b := m.find(name)
	if b == nil {
		return false
	}
	since, _ := b.pendingSince()
	return !since.IsZero() && now.Sub(since) >= confirm
}

// Heard records the last sign of life from a backend's host (an ACK) and from the server (data). A zero time means none. The next
// call returns any resulting actions.
func (m *Machine) Heard(name string, host, server time.Time) {
	b := m.find(name)
	if b == nil || !host.After(b.reached) && !server.After(b.heard) {
		return
	}
	b.reached, b.heard = later(b.reached, host), later(b.heard, server)
	if b.down != nil && b.down.settle {
		b.down = nil // reassess it
	}
}

// Answer records the result of a check.
func (m *Machine) Answer(id uint64, a Answer, now time.Time) Do {
	m.lag(now)
	for _, b := range m.backends {
		if q, is := b.take(id); is {
			b.timeCheck(q, a.Result, now)
			m.answer(b, q, a, now)
			break
		}
	}
	return m.flush(now)
}

func (m *Machine) answer(b *backend, q pending, a Answer, now time.Time) {
	switch a.Result {
	case OurFault:
		return
	case Silence:
		if q.at.After(b.alive) {
			b.silent = earlier(b.silent, q.at)
		}
		if !q.Alive && q.at.After(b.ready) && !q.at.Before(b.lost) {
			b.hung = earlier(b.hung, q.at)
		}
		return
	case Refused, Broken, Unreachable:
		if a.Result == Refused { // it has restarted
			b.silenced = time.Time{}
		}
		m.broken(b, q, a, now)
		return
	}
	if b.down.unreached() {
		m.recheck(now)
	}
	if b.state == Ready && a.Result == OK && !q.Fresh {
		m.noteLatency(now.Sub(q.at), now)
	}
	m.noteResponse(b, now)
	overtaken := q.at.Before(b.ready)
	b.answered(q, now)
	b.broken = 0
	switch {
	case q.Alive:
		if b.down != nil && b.down.to == Gone {
			b.down = nil
		}
	case overtaken:
	case a.Result == OK && now.Before(b.doubted):
		m.bad(b, &down{to: NotReady, reason: b.doubt, since: q.at})
	case a.Result == OK:
		b.known, b.barred, b.cutOff = true, false, false
		m.noteLeader(b, a)
		m.good(b, q, a, now)
	case a.Result == Bar:
		b.goods, b.down, b.known, b.barred = nil, nil, false, true
		m.change(b, Barred, a.Reason, now)
	default:
		b.barred = b.barred && a.Self == ""
		b.known, b.cutOff = !b.barred, a.CutOff
		m.bad(b, &down{to: NotReady, reason: a.Reason, since: q.at})
	}
}

// recheck is called when a backend can be reached again. The local network may have failed, so the others that it reported as
// unreachable must fail another check before they are removed.
func (m *Machine) recheck(now time.Time) {
	for _, b := range m.backends {
		if b.down.unreached() && !b.down.settle {
			b.down, b.broken, b.next = nil, 0, now
		}
	}
}

func (m *Machine) good(b *backend, q pending, a Answer, now time.Time) {
	b.down = nil
	b.goods = append(b.goods, good{q.at, now})
	b.goods = b.goods[max(0, len(b.goods)-keptGoods):]
	if b.state == Ready {
		return
	}
	if b.state == Unknown || len(b.goods) >= rise || !m.anyReady() {
		m.change(b, Ready, a.Reason, now)
		return
	}
	b.next = earlier(b.next, now.Add(m.settings.Interval))
}

// broken retries immediately after the first broken connection, because a server may close an idle one. A refusal needs no retry.
func (m *Machine) broken(b *backend, q pending, a Answer, now time.Time) {
	if q.at.Before(b.alive) {
		return // a newer check has completed since
	}
	b.broken++
	if a.Result != Refused && b.broken < 2 {
		m.sendCheck(b, Question{Fresh: true}, now)
		return
	}
	d := &down{to: Gone, reason: a.Reason, since: q.at, stands: a.Result != Unreachable}
	if a.Result == Refused {
		// A refusal comes from the other host, so our network works: a recent response from another backend is evidence enough.
		d.since = q.at.Add(-m.settings.Interval - confirm)
	}
	m.bad(b, d)
}

// bad records a verdict, which takes effect in settle.
func (m *Machine) bad(b *backend, d *down) {
	b.goods = nil
	if b.down == nil || b.down.to != d.to {
		b.down = d
		m.askAll = m.askAll || b.state == Ready || b.state == Unknown
	}
	b.down.reason, b.down.stands, b.down.ends = d.reason, d.stands, b.down.ends || d.ends
	b.down.hung = d.hung
}

func (m *Machine) anyReady() bool {
	return slices.ContainsFunc(m.backends, func(b *backend) bool { return b.state == Ready && b.down == nil })
}

func (m *Machine) find(name string) *backend {
	for _, b := range m.backends {
		if b.name == name {
			return b
		}
	}
	return nil
}

func (m *Machine) sendCheck(b *backend, q Question, now time.Time) {
	m.lastID++
	q.ID, q.Backend = m.lastID, b.name
	if q.Fresh && !q.Alive {
		b.renewed = now
	}
	b.open = append(b.open, pending{q, now})
	m.do.Ask = append(m.do.Ask, q)
}

func (m *Machine) change(b *backend, to State, reason string, now time.Time) {
	stands := b.down != nil && b.down.stands
	ends := b.down != nil && b.down.ends
	hung := b.down != nil && b.down.hung
	silent := b.down != nil && (b.down.settle || m.settings.ResetDelay > 0)
	b.down = nil
	if b.state != to {
		b.extra = m.extraTime(now)
		b.spared = false
	}

	fails := to == Gone && !stands && (b.state != Gone || b.stands)
	switch {
	case fails && silent && b.state != Gone: // resetSpared decides, which it may do at once
		b.spared = true
		b.silenced = now
		b.sparedFor = m.doubtTime(now)
		if hung {
			b.sparedFor = b.extra
		}
	case ends && to == NotReady && b.state == Ready:
		b.spared = true
		b.sparedFor = m.doubtTime(now)
	case fails, to == Barred && b.state != Barred, ends && b.state == Ready:
		m.do.Reset = append(m.do.Reset, b.name)
	}

	b.stands = to == Gone && stands && (b.state != Gone || b.stands)
	if b.state == to {
		b.reason = reason
		return
	}
	m.do.Changes = append(m.do.Changes, Change{b.name, b.state, to, reason, now})
	b.state, b.since, b.changed, b.reason = to, now, now, reason
	b.voted = b.voted || to == Ready && b.self != ""
	if to == Gone || to == Barred {
		b.known = false
	}
}
