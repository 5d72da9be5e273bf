package backup

import "time"

// SetClock replaces the clock until undo is called.
func SetClock(clock func() time.Time) (undo func()) {
	now = clock
	return func() { now = time.Now }
}
