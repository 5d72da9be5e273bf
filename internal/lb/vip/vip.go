package vip

import (
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/lb/vrrp"
	"quorate.dev/quorate/internal/util/lists"
)

// Fitness reports whether the named way can serve clients of a virtual IP, and if not, why.
type Fitness func(way string) (fit bool, why string)

// Set manages the virtual routers of one process.
type Set struct {
	log *slog.Logger
	fit Fitness
	// output receives the watchdogs' logs.
	output *os.File

	mu  sync.Mutex
	all []*router
}

// New returns an empty set. Watchdogs log to output.
func New(log *slog.Logger, fit Fitness, output *os.File) *Set {
	return &Set{log: log, fit: fit, output: output}
}

// Apply activates a configuration. A router whose interface, ID or addresses changed resigns and restarts; the others continue.
// The routers in held inherit their addresses from the process being replaced.
func (s *Set) Apply(all []config.VIP, held []config.VIP) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.all
	s.all = nil
	gone := lists.Where(old, func(r *router) bool { return !slices.ContainsFunc(all, r.conf.SameRouter) })
	stop(gone, "it was removed from the configuration") // first, because an address may move to another router
	for _, h := range held {
		if !slices.ContainsFunc(all, h.SameRouter) {
			if _, err := RemoveAddresses([]config.VIP{h}); err != nil {
				s.log.Error("could not remove an address that the previous process held", "error", err)
			}
		}
	}
	for _, v := range all {
		at := slices.IndexFunc(old, func(r *router) bool { return v.SameRouter(r.conf) })
		if at >= 0 {
			old[at].reconfigure(v)
			s.all = append(s.all, old[at])
			continue
		}
		s.all = append(s.all, s.startRouter(v, slices.ContainsFunc(held, v.SameRouter)))
	}
}

// Stop releases all addresses gracefully, and waits until that is done.
func (s *Set) Stop(why string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	stop(s.all, why)
	s.all = nil
}

func stop(all []*router, why string) {
	var stopping sync.WaitGroup
	for _, r := range all {
		stopping.Go(func() { r.stop(why) })
	}
	stopping.Wait()
}

// Pause suspends the routers for a handover to a new process, and returns those that hold their addresses. Call Detach or Resume
// next.
func (s *Set) Pause() (held []config.VIP) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.all {
		if r.pause() {
			held = append(held, r.conf)
		}
	}
	return held
}

// Resume continues after Pause.
func (s *Set) Resume() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.all {
		r.resume()
	}
}

// Detach stops all routers and leaves the addresses assigned.
func (s *Set) Detach() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.all {
		r.detach()
	}
	s.all = nil
}

// View is a snapshot of one virtual router, for the statistics page and metrics.
type View struct {
	Interface string
	VRID      int
	Addresses []string
	State     string // active, backup, off
	Since     time.Time
	Reason    string // why it is in this state
	Priority  int    // the effective priority
	Interval  time.Duration
	Fit       bool
	Unfit     string     // why the host is unhealthy
	Peer      netip.Addr // the active router, if it is another host
	PeerHeard time.Time
	Local     netip.Addr
	Guarded   bool   // the watchdog is running
	Conflict  string // another host that claims one of its addresses
	Counts    *Counts
}

// States lists the possible values of View.State.
var States = []string{vrrp.Initialize.String(), vrrp.Backup.String(), vrrp.Active.String()}

// Active reports whether the router holds its addresses.
func (v View) Active() bool { return v.State == vrrp.Active.String() }

// Counts are the monotonic counters of one virtual router.
type Counts struct {
	Sent, Received, SendFailed atomic.Int64
	Transitions                atomic.Int64 // changes of the state
	Lost                       atomic.Int64 // times that this process was paused, or its watchdog acted
	Restored                   atomic.Int64 // addresses that something else had removed
	Conflicts                  atomic.Int64 // other hosts' claims to an address held here
	OtherAddresses             atomic.Int64 // advertisements whose addresses differ from this host's configuration
	Dropped                    [NumDrops]atomic.Int64
}

// View returns the current state.
func (s *Set) View() []View {
	s.mu.Lock()
	defer s.mu.Unlock()
	return lists.Map(s.all, func(r *router) View { return *r.view.Load() })
}
