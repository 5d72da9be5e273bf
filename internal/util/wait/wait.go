// Package wait pauses between attempts.
package wait

import (
	"context"
	"errors"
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

// Until retries a check every 100 ms until it passes. After the timeout, it returns the last error.
func Until(ctx context.Context, timeout time.Duration, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		err := check(ctx)
		if err == nil {
			return nil
		}
		if !Sleep(ctx, 100*time.Millisecond) {
			return errors.Join(err, ctx.Err())
		}
	}
}
