package balancer

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/internal/lb/check"
	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/lb/health"
)

// backend is one server and its sessions. It outlives its removal from the configuration until the last session ends.
type backend struct {
	key  string
	at   netip.AddrPort
	left time.Time // when it was removed from the configuration; guarded by way.mu

	conf   atomic.Pointer[config.Backend]
	tier   atomic.Int32
	back   atomic.Int64 // when it last recovered, in Unix nanoseconds; 0 if never
	failed atomic.Bool  // its sessions were reset, or closed because it has lost etcd, and it has not been ready since
	view   atomic.Pointer[health.View]
	tries  atomic.Int64 // connection attempts in progress, plus sessions

	counts   Counts
	checks   checks
	sessions list
	shedding shedding
}

func newBackend(c config.Backend) *backend {
	b := &backend{key: key(c), at: netip.MustParseAddrPort(c.Address)}
	b.conf.Store(&c)
	b.view.Store(&health.View{Since: time.Now()})
	b.tier.Store(tierUnknown)
	return b
}

func key(c config.Backend) string { return c.Name + "@" + c.Address }

func (b *backend) watched(mode health.Mode) check.Watched {
	return check.Watched{Backend: *b.conf.Load(), Key: b.key, Mode: mode}
}

// tierOf ranks a backend for selection. If strict is set, as it is for etcd, a backend that has not identified itself is never used.
func tierOf(v health.View, preferred, strict bool) int32 {
	switch {
	case v.State == health.Barred || v.Mode == health.Left || strict && !v.Known:
		return tierNever
	case v.State == health.Gone:
		return tierGone
	case v.State == health.NotReady:
		return tierNotReady
	case v.Mode == health.Leaving:
		return tierLeaving
	case v.State == health.Unknown:
		return tierUnknown
	case preferred:
		return tierPreferred
	}
	return tierReady
}

// list holds a backend's sessions, or the sessions that are waiting for a ClientHello, oldest first. A session is in one list at a
// time.
type list struct {
	mu          sync.Mutex
	first, last *session
	n           int
}

// add appends s. If the list then has more than most sessions, it removes and returns the oldest. A most of 0 means no limit.
func (l *list) add(s *session, most int) (oldest *session) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s.before, s.after = l.last, nil
	if l.last != nil {
		l.last.after = s
	} else {
		l.first = s
	}
	l.last = s
	l.n++
	if most > 0 && l.n > most {
		oldest = l.first
		l.unlink(oldest)
	}
	return oldest
}

// remove reports whether s was still in the list.
func (l *list) remove(s *session) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s.before == nil && l.first != s {
		return false
	}
	l.unlink(s)
	return true
}

func (l *list) unlink(s *session) {
	if s.before != nil {
		s.before.after = s.after
	} else {
		l.first = s.after
	}
	if s.after != nil {
		s.after.before = s.before
	} else {
		l.last = s.before
	}
	s.before, s.after = nil, nil
	l.n--
}

func (l *list) len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.n
}

// oldest returns the oldest 1/share of the sessions, rounded up.
func (l *list) oldest(share int) []*session {
	l.mu.Lock()
	defer l.mu.Unlock()
	some := make([]*session, 0, (l.n+share-1)/share)
	for s := l.first; s != nil && len(some) < cap(some); s = s.after {
		some = append(some, s)
	}
	return some
}
