package balancer

import "time"

const (
	// preferAfter is how long a preferred backend must have been ready before
	// sessions with others are moved to it.
	preferAfter = 10 * time.Second
	// preferShare is the inverse of the fraction of those sessions that is moved per second.
	preferShare = 10
	// preferIdle is how long a session must have been idle to be moved. It is measured, because a starved process gets its ticks in
	// quick succession.
	preferIdle = time.Second
)

// moveToPreferred gradually closes sessions with other backends once a preferred one has been ready for a while. Otherwise an API server
// that stays on another host's etcd would be affected by a failure of that host. It closes only sessions that have been idle for
// a while, and so appear to have no request in flight.
func (w *way) moveToPreferred(now time.Time) {
	w.homing.Lock()
	defer w.homing.Unlock()
	strangers := w.nonPreferred(now)
	w.moved = activities(w.moved, strangers, now)
	left := (len(strangers) + preferShare - 1) / preferShare
	for _, s := range strangers {
		if last := w.moved[s]; left > 0 && now.Sub(last.since) >= preferIdle && s.CloseAt(last.bytes) {
			s.backend.counts.Shed.Add(1)
			left--
		}
	}
}

// nonPreferred returns the sessions with non-preferred backends, if a preferred one has been ready for preferAfter.
func (w *way) nonPreferred(now time.Time) (out []*session) {
	w.mu.Lock()
	defer w.mu.Unlock()
	home := false
	for _, b := range w.all {
		home = home || b.tier.Load() == tierPreferred && now.Sub(b.view.Load().Since) >= preferAfter
	}
	if !home {
		return nil
	}
	for _, b := range w.all {
		if !b.conf.Load().Preferred {
			out = append(out, b.sessions.oldest(1)...)
		}
	}
	return out
}
