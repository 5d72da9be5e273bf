package balancer

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/internal/lb/health"
	"quorate.dev/quorate/internal/lb/relay"
)

// Counts are the monotonic counters of a backend or way.
type Counts struct {
	Connections atomic.Int64 // accepted; for a backend, routed to it
	Refused     atomic.Int64 // reset because no backend accepted them
	Limited     atomic.Int64 // reset at a limit
	Incomplete  atomic.Int64 // closed before the ClientHello was complete
	DialFailed  atomic.Int64 // failed attempts; another backend may have succeeded
	Hedged      atomic.Int64 // second attempts beside a slow one
	Reset       atomic.Int64 // sessions reset because the backend was down
	Shed        atomic.Int64 // sessions closed because the backend was not ready
	FromClient  relay.Counter
	ToClient    relay.Counter
}

const (
	keptLatencies = 64
	keptChanges   = 100
	keptRates     = 120
)

// checks records the latencies of one backend's health checks.
type checks struct {
	mu     sync.Mutex
	recent [keptLatencies]time.Duration
	n      int
	failed int64
	last   time.Duration
}

func (c *checks) add(took time.Duration, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !ok {
		c.failed++
		return
	}
	c.recent[c.n%keptLatencies], c.last = took, took
	c.n++
}

// Checks summarizes a backend's health checks: the last successful latency, the median and maximum of the last 64, and the count.
type Checks struct {
	Last, Median, Max time.Duration
	OK, Failed        int64
}

func (c *checks) view() Checks {
	c.mu.Lock()
	defer c.mu.Unlock()
	v := Checks{Last: c.last, OK: int64(c.n), Failed: c.failed}
	if n := min(c.n, keptLatencies); n > 0 {
		sorted := slices.Sorted(slices.Values(c.recent[:n]))
		v.Median, v.Max = sorted[n/2], sorted[n-1]
	}
	return v
}

// WayView is a snapshot of one way, for the statistics page and metrics.
type WayView struct {
	Name     string
	Listen   []string
	Service  string
	Interval time.Duration
	Detect   time.Duration
	Limit    int64
	Sessions int64
	Pending  int64
	Lags     int
	Counts   *Counts
	Rates    []float64 // new connections per second, oldest first, sampled at Every
	Backends []BackendView
}

// BackendView is a snapshot of one backend. A draining backend was removed from the configuration but still has sessions.
type BackendView struct {
	health.View
	Address   string
	Preferred bool
	Draining  bool
	Failed    bool // it cannot serve its sessions, unlike a server that is shutting down
	Sessions  int64
	Checks    Checks
	Counts    *Counts
}

// Change is a backend's state change, with the name of its way.
type Change struct {
	Way string
	health.Change
}

// rates holds the new connections per second of the last few minutes.
type rates struct {
	mu     sync.Mutex
	last   int64
	recent []float64
}

func (r *rates) add(all int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.recent = append(r.recent, float64(all-r.last)/Every.Seconds())
	r.recent = r.recent[max(0, len(r.recent)-keptRates):]
	r.last = all
}

func (r *rates) view() []float64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.recent)
}
