package witness

import (
	"fmt"
	"strings"
	"sync"
	"time"
)

// State is whether a host can reach etcd.
type State byte

// The states, as they are sent on the wire.
const (
	None      State = '-' // it does not balance etcd, or is shutting down gracefully
	Connected State = '+'
	CutOff    State = '!' // most etcd members do not respond to this host
	Lost      State = 0   // the load balancer itself is down; never sent
)

const (
	greeting  = "quorate-lb witness 1 "
	leastBeat = 100 * time.Millisecond
	mostBeat  = 10 * time.Second
)

// Asked reports whether a connection that starts with b subscribes to reports, and its heartbeat interval.
func Asked(b []byte) (beat time.Duration, ok bool) {
	rest, ok := strings.CutPrefix(string(b), greeting)
	if !ok {
		return 0, false
	}
	beat, err := time.ParseDuration(strings.TrimSuffix(rest, "\n"))
	return min(max(beat, leastBeat), mostBeat), err == nil
}

func greet(beat time.Duration) []byte { return fmt.Appendf(nil, "%s%v\n", greeting, beat) }

// Hub publishes one load balancer's state. Create it with New.
type Hub struct {
	mu      sync.Mutex
	state   State
	changed chan struct{} // closed on each change
}

// New returns a Hub in the state None.
func New() *Hub { return &Hub{state: None, changed: make(chan struct{})} }

// Set changes the published state. Lost is final.
func (h *Hub) Set(s State) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if s != h.state && h.state != Lost {
		h.state = s
		close(h.changed)
		h.changed = make(chan struct{})
	}
}

func (h *Hub) now() State {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.state
}

// Tell sends reports until a write fails or the state is Lost, because a process that aborts reports nothing more. When done is
// closed it sends None, because another process is taking over.
func (h *Hub) Tell(beat time.Duration, done <-chan struct{}, write func([]byte) error) {
	ticks := time.NewTicker(beat)
	defer ticks.Stop()
	for {
		h.mu.Lock()
		state, changed := h.state, h.changed
		h.mu.Unlock()
		if state == Lost || write([]byte{byte(state)}) != nil {
			return
		}
		select {
		case <-changed:
		case <-ticks.C:
		case <-done:
			if h.now() != Lost {
				_ = write([]byte{byte(None)})
			}
			return
		}
	}
}
