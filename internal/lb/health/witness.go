package health

import "time"

// reportWindow is how long after a backend was reported as isolated another one must pass a check, to count as evidence. If all have
// lost etcd, all are reported within this time, and the last one stays in rotation.
const reportWindow = 100 * time.Millisecond

// CutOff records a peer's report that a backend has lost etcd. The backend itself reports that only after 1.5 timeouts of its own
// checks, so until then its ready responses are ignored; afterwards they count again. Its sessions are reset immediately if
// another backend is healthy.
func (m *Machine) CutOff(name, reason string, now time.Time) Do {
	m.lag(now)
	b := m.find(name)
	if b == nil || b.state != Ready {
		return m.flush(now)
	}
	b.doubted, b.doubt = now.Add(2*m.settings.CutOff), reason
	d := &down{to: NotReady, reason: reason, since: now.Add(reportWindow), ends: true}
	m.bad(b, d)
	if m.allReported(now) { // they will recover one after another, and the first must not cost the others their sessions
		for _, each := range m.backends {
			if each.down != nil {
				each.down.ends = false
			}
		}
	}
	for _, other := range m.backends {
		if other != b && other.state == Ready {
			other.next = earlier(other.next, d.since)
		}
	}
	return m.flush(now)
}

// allReported reports whether several backends have just been reported, and no other one is in rotation.
func (m *Machine) allReported(now time.Time) bool {
	reported := 0
	for _, b := range m.backends {
		switch {
		case b.mode != Used || b.state == Gone || b.state == Barred:
		case now.Before(b.doubted):
			reported++
		case b.state == NotReady: // reports about it are ignored
		default:
			return false
		}
	}
	return reported > 1
}
