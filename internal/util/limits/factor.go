package limits

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"
)

// MaxFactor is the largest factor.
const MaxFactor = 100

// Hint tells the user how to stretch the limits.
const Hint = "if the hosts or the network are slow, raise all time limits with --timeout-factor"

var factor atomic.Int64

// SetFactor makes all limits n times as long, for the whole process. Call it before any work begins.
func SetFactor(n int) error {
	if n < 1 || n > MaxFactor {
		return fmt.Errorf("%d is not between 1 and %d", n, MaxFactor)
	}
	factor.Store(int64(n))
	return nil
}

// Factor returns the factor, which is 1 by default.
func Factor() int { return int(max(1, factor.Load())) }

// Stretch applies the factor to a limit. The contexts of this package do that themselves.
func Stretch(limit time.Duration) time.Duration { return limit * time.Duration(Factor()) }

// WithHint adds Hint to the error of a limit that has expired, unless it is there already.
func WithHint(err error) error {
	if !errors.Is(err, context.DeadlineExceeded) || strings.Contains(err.Error(), Hint) {
		return err
	}
	return fmt.Errorf("%w (%s)", err, Hint)
}
