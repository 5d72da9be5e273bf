package balancer

import (
	"sync"
	"time"

	"quorate.dev/quorate/internal/lb/health"
)

const (
	// pause is how long a session must be idle to count as between two requests.
	pause = 15 * time.Millisecond
	// maxWait is how long a client may wait for a response before its session is closed anyway.
	maxWait = 300 * time.Millisecond
	// maxBusy is how long sessions that are never idle are spared.
	maxBusy = 3 * time.Second
)

// shedding tracks the sessions of an unready backend.
type shedding struct {
	mu        sync.Mutex
	last      map[*session]activity
	begun, at time.Time // the first and last of consecutive calls of shed
	owed      int       // sessions that were due to be closed, but were busy
}

// activity is a session's byte count, and when it last changed.
type activity struct {
	bytes int64
	since time.Time
}

// note records the byte counts of these sessions, and forgets all others.
func (d *shedding) note(all []*session, now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.last = activities(d.last, all, now)
}

// activities returns the activity of these sessions, given what was last recorded.
func activities(last map[*session]activity, all []*session, now time.Time) map[*session]activity {
	next := make(map[*session]activity, len(all))
	for _, s := range all {
		n, _ := s.Moved()
		if was, known := last[s]; known && was.bytes == n {
			next[s] = was
		} else {
			next[s] = activity{n, now}
		}
	}
	return next
}

func (d *shedding) forget() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.last = nil
}

// shed closes 1/share of the sessions, oldest first. A server that shuts down gracefully still responds, and requests in flight
// should complete. So it first closes only sessions that are idle after a response, or whose client has waited too long.
// An etcd member that is not ready cannot complete requests, so its sessions are closed at once. One that is only leaving can, and
// the API server does not retry a write that is cut off, so a slow response is awaited until maxBusy.
func (b *backend) shed(share int, etcd bool, now time.Time) {
	d := &b.shedding
	if !d.mu.TryLock() {
		return // the previous call is still running
	}
	defer d.mu.Unlock()
	if now.Sub(d.at) > time.Second {
		d.begun, d.owed = now, 0
	}
	d.at = now
	all := b.sessions.oldest(1)
	left := min(len(all), d.owed+(len(all)+share-1)/share)
	defer func() { d.owed = left }()
	d.last = activities(d.last, all, now)
	failed := etcd && b.view.Load().State != health.Ready
	if !failed {
		time.Sleep(pause)
	}
	for _, s := range all {
		if left == 0 {
			return
		}
		_, asks := s.Moved()
		was := d.last[s]
		rests := !asks || !etcd && now.Sub(was.since) >= maxWait
		switch {
		case !failed && rests && s.CloseAt(was.bytes):
		case failed || now.Sub(d.begun) >= maxBusy:
			s.Close()
		default:
			continue
		}
		b.counts.Shed.Add(1)
		left--
	}
}
