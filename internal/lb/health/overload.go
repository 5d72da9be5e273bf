package health

import "time"

const (
	// overloadFactor times the duration of a slow check is the extra time that sessions get, up to maxExtra.
	overloadFactor = 10
	maxExtra       = 5 * time.Second
	// overloadMemory times the extra time is how long that takes to fall to zero.
	overloadMemory = 10
)

// noteLatency records how long a ready backend took to respond. Any backend counts, because all of them depend on etcd's leader.
func (m *Machine) noteLatency(took time.Duration, now time.Time) {
	if took >= confirm {
		m.calm = later(m.calm, now.Add(overloadMemory*min(overloadFactor*took, maxExtra)))
	}
}

// extraTime returns how much longer a backend that fails its checks now retains its sessions. In an overloaded cluster it is more likely
// to be slow than broken, and clients that reconnect add to the load.
func (m *Machine) extraTime(now time.Time) time.Duration {
	return max(0, m.calm.Sub(now)/overloadMemory)
}

// resetAt returns when to reset the sessions that were spared.
func (b *backend) resetAt() time.Time { return later(b.since, b.heard).Add(b.extra) }

func (m *Machine) resetSpared(b *backend, now time.Time) {
	if b.spared && !now.Before(b.resetAt()) {
		b.spared = false
		m.do.Reset = append(m.do.Reset, b.name)
	}
}
