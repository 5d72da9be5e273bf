package health

import (
	"fmt"
	"slices"
	"time"
)

// flush sends the checks that are due, fails overdue ones, applies the verdicts that are confirmed, and returns the actions.
func (m *Machine) flush(now time.Time) Do {
	for _, b := range m.backends {
		m.overdue(b, now)
	}
	if m.askAll {
		m.askAll = false
		for _, b := range m.backends {
			if b.state == Ready && b.down == nil && len(b.open) == 0 {
				m.sendCheck(b, Question{}, now)
			}
		}
	}
	for _, b := range m.backends {
		if now.Before(b.next) {
			continue
		}
		b.next = now.Add(m.pace(b))
		_, n := b.hangingSince()
		b.count++
		if (n < hanging || b.state != Ready && !m.singleBackend()) && len(b.open) < maxPending {
			m.sendCheck(b, Question{Fresh: b.stuck() || b.count%fresh == 0}, now)
		}
	}
	for _, b := range m.backends {
		m.settle(b, now)
		m.resetSpared(b, now)
		m.shed(b, now)
	}
	do := m.do
	m.do = Do{}
	m.due = m.next(now)
	return do
}

func (m *Machine) overdue(b *backend, now time.Time) {
	since, n := b.pendingSince()
	if !since.IsZero() {
		if !now.Before(m.confirmAt(b, since)) && b.state != Gone && len(b.open) < maxPending && !m.singleBackend() {
			b.confirmed = [2]time.Time{b.confirmed[1], now}
			m.sendCheck(b, Question{Alive: true, Fresh: true}, now)
			m.askAll = m.askAll || b.state == Ready
		}
		server, host := b.unresponsiveFor(since, now)
		b.hostSilence = max(b.hostSilence, host)
		switch {
		case n < 2:
		case host >= m.settings.Timeout:
			m.bad(b, &down{to: Gone, since: since, settle: true,
				reason: fmt.Sprintf("its host has not responded for %v", m.settings.Timeout)})
			return
		case server >= m.hangTimeout(b):
			m.bad(b, &down{to: Gone, since: since, settle: true, hung: true,
				reason: fmt.Sprintf("its host accepts connections, but has sent nothing for %v", m.hangTimeout(b).Round(time.Millisecond))})
			return
		}
	}
	if since, _ := b.hangingSince(); !since.IsZero() && now.Sub(since) >= m.settings.Timeout && !b.alive.Before(since) {
		m.bad(b, &down{to: NotReady, since: since,
			reason: fmt.Sprintf("it is alive, but has not reported its readiness for %v", m.settings.Timeout)})
	}
}

// singleBackend reports whether there is only one backend. That stays in rotation whatever the result, so it gets no extra checks: the
// handshakes would keep a slow server from recovering.
func (m *Machine) singleBackend() bool { return len(m.backends) == 1 }

// confirmAt returns when to send a liveness check to a backend whose response has been outstanding since the given time: twice
// soon, then at the normal interval, because each is a TLS handshake for a server that may be starved.
func (m *Machine) confirmAt(b *backend, since time.Time) time.Time {
	at := since.Add(min(max(confirm, b.slowest*3/2), slowPace))
	if !b.confirmed[1].After(b.alive) {
		return at // none is outstanding, and without one a hanging readiness check would look like a hung server
	}
	return later(at, later(b.confirmed[1].Add(confirm), b.confirmed[0].Add(confirm+m.pace(b))))
}

// pace returns the time between two checks of a backend.
func (m *Machine) pace(b *backend) time.Duration {
	return max(m.settings.Interval, min(max(b.slowest, b.took), slowPace))
}

// hangTimeout returns how long a server may be unresponsive while its host accepts connections.
func (m *Machine) hangTimeout(b *backend) time.Duration {
	return m.settings.Timeout + hungAfter + min(slowFactor*b.slowest, maxSlow)
}

// settle applies a verdict once another backend is shown to be healthy.
func (m *Machine) settle(b *backend, now time.Time) {
	d := b.down
	if d == nil {
		return
	}
	falls := b.stands && d.to == Gone && !d.stands // it refused connections, and now does not respond
	if b.state == d.to && !falls || b.state == Gone && d.to == NotReady || b.state == Barred {
		// It gets no new connections anyway, so no evidence is needed.
		m.change(b, d.to, d.reason, now)
		return
	}
	for _, other := range m.backends {
		if other != b && (other.mode == Used || other.mode == Leaving && d.to == Gone) && other.provesNetwork(d, b, now) {
			m.change(b, d.to, d.reason, now)
			return
		}
	}
	if b.state == Unknown {
		m.change(b, d.to, d.reason, now)
	}
}

// shed gradually closes the sessions of a backend that is unready, refusing connections or leaving, while another one is ready.
func (m *Machine) shed(b *backend, now time.Time) {
	from := b.since.Add(m.grace(b))
	if b.state == NotReady && b.mode != Leaving {
		from = from.Add(b.extra)
	}
	if b.mode == Leaving && b.state == Ready {
		from = b.changed
	} else if b.state != NotReady && !b.stands {
		return
	}
	if now.Before(from) || now.Before(b.changed.Add(shedEvery)) || !m.othersReady(b) {
		return
	}
	if m.do.Shed == nil {
		m.do.Shed = map[string]int{}
	}
	m.do.Shed[b.name] = max(1, int(from.Add(m.settings.ShedOver).Sub(now)/shedEvery))
	b.changed = now
}

// grace returns how long an unready backend retains its sessions. An election also makes an API server lose etcd, but it affects all of
// them. Their etcd checks are cached for up to 1.5 timeouts (k8s.io/apiserver), so CutOff is one such timeout, and all other servers must
// have passed a check sent in its second half.
func (m *Machine) grace(b *backend) time.Duration {
	if b.state != NotReady || !b.cutOff || m.settings.CutOff >= m.settings.Grace {
		return m.settings.Grace
	}
	well := 0
	for _, other := range m.backends {
		if other == b || other.mode != Used || other.state == Gone || other.state == Barred {
			continue
		}
		if n := len(other.goods); other.state != Ready || other.down != nil || n == 0 ||
			other.goods[n-1].asked.Before(b.since.Add(m.settings.CutOff/2)) {
			return m.settings.Grace
		}
		well++
	}
	if well == 0 {
		return m.settings.Grace
	}
	return m.settings.CutOff
}

func (m *Machine) othersReady(b *backend) bool {
	return slices.ContainsFunc(m.backends, func(o *backend) bool { return o != b && o.state == Ready && o.down == nil && o.mode == Used })
}

// next returns when the next action is due.
func (m *Machine) next(now time.Time) time.Time {
	next := now.Add(m.settings.Interval)
	sooner := func(t time.Time) {
		if t.After(now) && t.Before(next) {
			next = t
		}
	}
	for _, b := range m.backends {
		sooner(b.next)
		for _, a := range b.open {
			sooner(a.at.Add(confirm))
			sooner(a.at.Add(m.settings.Timeout))
		}
		if since, _ := b.pendingSince(); !since.IsZero() && b.state != Gone {
			sooner(m.confirmAt(b, since))
			heard := later(since, b.heard)
			sooner(heard.Add(m.hangTimeout(b)))
			sooner(later(heard, b.reached).Add(m.settings.Timeout))
			sooner(b.triedSince().Add(m.settings.Timeout - 2*confirm))
			for _, a := range b.open {
				sooner(a.at.Add(settling))
			}
		}
		if b.spared {
			sooner(m.resetAt(b))
		}
		if b.state == NotReady || b.stands || b.mode == Leaving {
			sooner(b.changed.Add(shedEvery))
			sooner(b.since.Add(m.settings.Grace))
			sooner(b.since.Add(m.settings.CutOff))
		}
	}
	return next
}

// Views returns the state of every backend, in the configured order.
func (m *Machine) Views() []View {
	views := make([]View, len(m.backends))
	for i, b := range m.backends {
		views[i] = View{Name: b.name, State: b.state, Since: b.since, Reason: b.reason, Mode: b.mode, Known: b.known, Votes: b.voted,
			CutOff: b.cutOff, Spared: b.spared}
		if b.down != nil {
			views[i].Held = b.down.reason
		}
	}
	return views
}
