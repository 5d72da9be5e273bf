package limits

import (
	"sync"
	"time"
)

// clock is the time that counts against limits. It is global, because a prompt on the one terminal can hold up any goroutine.
var clock struct {
	sync.Mutex
	pauses   int
	pausedAt time.Time
	paused   time.Duration // the total of the pauses that have ended
}

// Now is like time.Now, but stands still during a Pause. Use it only to measure durations.
func Now() time.Time {
	clock.Lock()
	defer clock.Unlock()
	if clock.pauses > 0 {
		return clock.pausedAt.Add(-clock.paused)
	}
	return time.Now().Add(-clock.paused)
}

// Since is like time.Since, for a result of Now.
func Since(t time.Time) time.Duration { return Now().Sub(t) }

// Pause stops all limits until resume is called. Pauses may overlap.
func Pause() (resume func()) {
	clock.Lock()
	defer clock.Unlock()
	if clock.pauses == 0 {
		clock.pausedAt = time.Now()
	}
	clock.pauses++

	return sync.OnceFunc(func() {
		clock.Lock()
		defer clock.Unlock()
		clock.pauses--
		if clock.pauses == 0 {
			clock.paused += time.Since(clock.pausedAt)
		}
	})
}
