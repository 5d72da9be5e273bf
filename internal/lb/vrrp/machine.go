package vrrp

import (
	"fmt"
	"net/netip"
	"time"
)

// State is a router's state. Earlier RFCs use the name Master for Active.
type State uint8

const (
	Initialize State = iota // not participating
	Backup
	Active // holds the addresses
)

func (s State) String() string { return [...]string{"off", "backup", "active"}[s] }

// Config is one virtual router on this host.
type Config struct {
	Priority uint8 // 16 to 254; 255: the owner
	Preempt  bool  // take over from a healthy router with a lower priority
	Interval time.Duration
	Local    netip.Addr // the source of advertisements; the higher address breaks a tie
}

// lowest is the highest priority of a router without a healthy backend. A healthy router takes over from it, even without
// preemption.
const lowest = 15

// Unfit returns the priority of a router without a healthy backend. It preserves the order among such routers.
func Unfit(priority uint8) uint8 { return max(1, min(lowest, priority/16)) }

// Do lists the actions for the caller, in order.
type Do struct {
	Release bool    // remove the addresses from this host
	Send    []uint8 // the priorities of the advertisements to send
	Take    bool    // add the addresses to this host, and announce them
	// Announce repeats the announcement, because another host may have claimed the addresses.
	Announce bool
	Change   *Change
}

// Change records a state change, for logs and the statistics page.
type Change struct {
	From, To State
	Reason   string
}

// Machine is one router, as in section 6.4 of the RFC, with one extension: a router without a healthy backend resigns and ranks
// below all others. It never blocks; call Tick at Deadline. A copy is an independent machine in the same state.
type Machine struct {
	conf     Config
	state    State
	fit      bool
	since    time.Time
	reason   string
	deadline time.Time     // the RFC's Adver_Timer or Active_Down_Timer
	theirs   time.Duration // Active_Adver_Interval
	active   netip.Addr    // the sender of the last accepted advertisement
	heard    time.Time
}

// New returns a router that is off.
func New(c Config, now time.Time) Machine {
	return Machine{conf: c, theirs: c.Interval, since: now, reason: "not started"}
}

// State returns the state, when it was entered, and why.
func (m *Machine) State() (State, time.Time, string) { return m.state, m.since, m.reason }

// Deadline returns when to call Tick, or zero for never.
func (m *Machine) Deadline() time.Time { return m.deadline }

// Peer returns the last active router that was heard, and when.
func (m *Machine) Peer() (netip.Addr, time.Time) { return m.active, m.heard }

// Priority returns the priority that is currently advertised.
func (m *Machine) Priority() uint8 {
	if m.fit {
		return m.conf.Priority
	}
	return Unfit(m.conf.Priority)
}

// Skew returns the RFC's Skew_Time: how much longer this router waits than one of priority 256 would.
func (m *Machine) Skew() time.Duration {
	return time.Duration(256-int(m.Priority())) * m.theirs / 256
}

// DownInterval returns how long this router waits without an advertisement before it takes over.
func (m *Machine) DownInterval() time.Duration { return 3*m.theirs + m.Skew() }

// Start joins the virtual router.
func (m *Machine) Start(now time.Time, fit bool) Do {
	if m.state != Initialize {
		return Do{}
	}
	m.fit = fit
	if fit && m.conf.Priority == Owner {
		return m.takeOver(now, "owner of the address")
	}
	return m.backUp(now, "started")
}

// Inherit continues as active, from a process being replaced that holds the addresses.
func (m *Machine) Inherit(now time.Time, fit bool) Do {
	m.fit = fit
	return m.takeOver(now, "inherited from the previous process")
}

// Stop resigns gracefully.
func (m *Machine) Stop(now time.Time, why string) (do Do) {
	if m.state == Active {
		do.Release, do.Send = true, []uint8{0}
	}
	do.Change = m.become(Initialize, now, why)
	m.deadline = time.Time{}
	return do
}

// Lost returns to the backup state, because the addresses may have been removed, or this host was paused for long enough that a
// peer has taken over.
func (m *Machine) Lost(now time.Time, why string) Do {
	if m.state != Active {
		return Do{}
	}
	do := m.backUp(now, why)
	do.Release = true
	return do
}

// Tick handles the expiry of the timer. Call it at Deadline, or later.
func (m *Machine) Tick(now time.Time) Do {
	if m.deadline.IsZero() || now.Before(m.deadline) {
		return Do{}
	}
	if m.state == Active {
		m.deadline = m.deadline.Add(m.conf.Interval)
		if !m.deadline.After(now) {
			m.deadline = now.Add(m.conf.Interval)
		}
		return Do{Send: []uint8{m.Priority()}}
	}
	why := "no other router"
	if m.active.IsValid() {
		why = fmt.Sprintf("%s was last heard %d ms ago", m.active, now.Sub(m.heard).Milliseconds())
	}
	return m.takeOver(now, why)
}

// Hold delays a takeover, because a host that sends no advertisements is using the address.
func (m *Machine) Hold(now time.Time, why string) Do {
	if m.state != Backup {
		return Do{}
	}
	m.reason, m.deadline = why, now.Add(max(time.Second, m.DownInterval()))
	return Do{}
}

// Postpone extends the active router's timeout.
func (m *Machine) Postpone(to time.Time) {
	if m.state == Backup {
		m.deadline = to
	}
}

// Heard handles an advertisement from another router with the same VRID.
func (m *Machine) Heard(now time.Time, a Advert, from netip.Addr) Do {
	switch m.state {
	case Backup:
		return m.heardAsBackup(now, a, from)
	case Active:
		return m.heardAsActive(now, a, from)
	}
	return Do{}
}

func (m *Machine) heardAsBackup(now time.Time, a Advert, from netip.Addr) Do {
	own := m.Priority()
	if a.Priority == 0 {
		m.active, m.heard = from, now
		m.deadline = now.Add(m.Skew())
		return Do{}
	}
	worse := a.Priority <= lowest && own > lowest // it has no healthy backend, and this one has
	if a.Priority >= own || !m.conf.Preempt && !worse {
		m.active, m.heard, m.theirs = from, now, a.Interval
		m.deadline = now.Add(m.DownInterval())
	}
	return Do{}
}

func (m *Machine) heardAsActive(now time.Time, a Advert, from netip.Addr) Do {
	own := m.Priority()
	switch {
	case a.Priority > own || a.Priority == own && m.conf.Local.Less(from):
		why := fmt.Sprintf("%s has priority %d", from, a.Priority)
		m.theirs = a.Interval
		do := m.backUp(now, why)
		do.Release = true
		m.active, m.heard = from, now
		return do
	case a.Priority == 0:
		m.deadline = now.Add(m.conf.Interval)
		return Do{Send: []uint8{own}}
	}
	// The other router also considers itself active. Correct it immediately, and the hosts that saw its announcement.
	m.deadline = now.Add(m.conf.Interval)
	return Do{Send: []uint8{own}, Announce: true}
}

// Fit sets whether this host has a healthy backend. An active router without one resigns, so that a healthy router takes over. If
// there is none, it becomes active again and stays so, which makes clients fail fast instead of waiting.
func (m *Machine) Fit(now time.Time, fit bool, why string) Do {
	if m.fit == fit {
		return Do{}
	}
	was := m.Priority()
	m.fit = fit
	if m.state != Active {
		return Do{}
	}
	if fit {
		m.deadline = now.Add(m.conf.Interval)
		return Do{Send: []uint8{m.Priority()}}
	}
	if was == m.Priority() {
		return Do{}
	}
	m.theirs = m.conf.Interval
	do := m.backUp(now, why)
	do.Release, do.Send = true, []uint8{0}
	return do
}

// Reconfigure applies a new priority, interval or preemption setting.
func (m *Machine) Reconfigure(now time.Time, c Config) Do {
	m.conf = c
	switch m.state {
	case Active:
		m.deadline = now.Add(c.Interval)
		return Do{Send: []uint8{m.Priority()}}
	case Backup:
		if !m.active.IsValid() {
			m.theirs = c.Interval
		}
		m.deadline = now.Add(m.DownInterval())
	}
	return Do{}
}

func (m *Machine) takeOver(now time.Time, why string) Do {
	do := Do{Send: []uint8{m.Priority()}, Take: true, Change: m.become(Active, now, why)}
	m.theirs, m.deadline = m.conf.Interval, now.Add(m.conf.Interval)
	m.active, m.heard = netip.Addr{}, time.Time{}
	return do
}

func (m *Machine) backUp(now time.Time, why string) Do {
	change := m.become(Backup, now, why)
	m.active, m.heard = netip.Addr{}, time.Time{}
	m.deadline = now.Add(m.DownInterval())
	return Do{Change: change}
}

func (m *Machine) become(to State, now time.Time, why string) *Change {
	if to == m.state {
		return nil
	}
	c := &Change{From: m.state, To: to, Reason: why}
	m.state, m.since, m.reason = to, now, why
	return c
}
