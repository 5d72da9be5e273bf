// Package wait pauses between attempts.
package wait

import (
	"context"
	"time"
)

// Sleep waits for a duration or until ctx ends, and reports whether ctx is still active.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
