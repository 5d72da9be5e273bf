package host

import (
	"errors"
	"sync"
	"time"

	"quorate.dev/quorate/internal/util/limits"
)

// ErrSlowSudo is wrapped by the error of a command that timed out on a host where sudo alone takes seconds.
var ErrSlowSudo = errors.New("sudo is slow on this host, which happens when it cannot resolve the host's own name: " +
	"check that the name is in /etc/hosts")

// slowSudo is the threshold for ErrSlowSudo. It is less than the resolver's timeout for one query.
const slowSudo = 3 * time.Second

// stopwatch times an operation, and may be read while it runs.
type stopwatch struct {
	mu           sync.Mutex
	begun, ended time.Time
}

func (s *stopwatch) start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.begun = limits.Now()
}

func (s *stopwatch) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended = limits.Now()
}

// took returns the elapsed time so far.
func (s *stopwatch) took() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended.Before(s.begun) {
		return limits.Since(s.begun)
	}
	return s.ended.Sub(s.begun)
}
