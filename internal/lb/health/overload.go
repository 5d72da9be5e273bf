package health

import "time"

// Taking a backend out of rotation is cheap, and is undone by the next good check. Resetting its sessions fails requests, and the clients
// that reconnect add to the load. So the reset waits if there is reason to think that the backend is only slow or paused.
const (
	// overloadFactor times the duration of a slow check or of a stall is the extra time that sessions get, up to maxExtra.
	overloadFactor = 10
	maxExtra       = 5 * time.Second
	// overloadMemory times the extra time is how long that takes to fall to zero.
	overloadMemory = 10
	// A backend that responds again within maxPause of being declared gone was a false alarm. For falseAlarmMemory, sessions then get
	// maxExtra.
	maxPause         = 8 * time.Second
	falseAlarmMemory = 5 * time.Minute
)

// fading is extra time that falls to zero at this moment.
type fading time.Time

func (f *fading) note(delay time.Duration, now time.Time) {
	*f = fading(later(time.Time(*f), now.Add(overloadMemory*min(overloadFactor*delay, maxExtra))))
}

func (f *fading) left(now time.Time) time.Duration {
	return max(0, time.Time(*f).Sub(now)/overloadMemory)
}

// trouble is the recent evidence that checks can fail without a failure. Any backend counts, because they share the network, etcd's
// leader and often their hardware.
type trouble struct {
	slow       fading // ready backends have responded slowly
	stalls     fading // this process was late, or a host was briefly silent
	falseAlarm time.Time
}

// noteLatency records how long a ready backend took to respond.
func (m *Machine) noteLatency(took time.Duration, now time.Time) {
	if took >= confirm {
		m.trouble.slow.note(took, now)
	}
}

// noteResponse records that a backend has responded, perhaps after a silence.
func (m *Machine) noteResponse(b *backend, now time.Time) {
	if b.state == Ready && b.hostSilence >= 2*confirm {
		m.trouble.stalls.note(b.hostSilence, now)
	}
	if now.Sub(b.silenced) <= maxPause {
		m.trouble.falseAlarm = now
	}
	b.hostSilence = 0
	b.silenced = time.Time{}
}

// doubtTime returns how much longer a backend whose host seems unreachable retains its sessions. Slow responses are no reason, because
// the kernel of an overloaded host still acknowledges packets.
func (m *Machine) doubtTime(now time.Time) time.Duration {
	if now.Sub(m.trouble.falseAlarm) <= falseAlarmMemory {
		return max(m.settings.ResetDelay, maxExtra)
	}
	return max(m.settings.ResetDelay, m.trouble.stalls.left(now))
}

// extraTime is doubtTime for a backend that hangs or is not ready.
func (m *Machine) extraTime(now time.Time) time.Duration {
	return max(m.doubtTime(now), m.trouble.slow.left(now))
}

// Served records that a backend has sent data to its clients at or after the given time.
func (m *Machine) Served(name string, at time.Time) {
	if b := m.find(name); b != nil {
		b.served = later(b.served, at)
	}
}

// resetAt returns when to reset the sessions that were spared. Those that still receive data get up to maxExtra more; beyond that, it is
// more likely a slow client that is reading what a dead server has sent.
func (m *Machine) resetAt(b *backend) time.Time {
	if b.state == NotReady { // a peer has reported it
		return b.since.Add(b.sparedFor)
	}
	at := later(b.since, b.heard).Add(b.sparedFor)
	return later(at, earlier(b.served.Add(m.settings.Timeout), at.Add(maxExtra)))
}

func (m *Machine) resetSpared(b *backend, now time.Time) {
	if b.spared && !now.Before(m.resetAt(b)) {
		b.spared = false
		m.do.Reset = append(m.do.Reset, b.name)
	}
}
