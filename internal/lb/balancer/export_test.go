package balancer

import "time"

// GoHome runs moveToPreferred for every way, which normally happens once a second.
func (b *Balancer) GoHome(now time.Time) {
	for _, w := range b.snapshot() {
		w.moveToPreferred(now)
	}
}

// No test may pass by waiting for reachTimeout, or fail because a busy machine runs into it.
func init() { reachTimeout = time.Hour }
