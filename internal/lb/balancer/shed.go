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
	// minWrite is an estimate of the smallest write to etcd. The acknowledgement of a response or of a watch event is smaller.
	minWrite = 150
	// writeWait is how long a write to etcd counts as in flight at first. The limit falls to zero in four times that time, so that each
	// session is closed in one of its longer intervals between writes.
	writeWait = 600 * time.Millisecond
	// maxBusyEtcd replaces maxBusy for etcd. quorate waits 5 s for a member's sessions to move.
	maxBusyEtcd = 4500 * time.Millisecond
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
	sent  int64     // the client's part of bytes
	wrote time.Time // when that last grew by at least minWrite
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
		is := activity{n, now, s.Sent(), now}
		if was, known := last[s]; known && was.bytes == n {
			is = was
		} else if known && is.sent-was.sent < minWrite {
			is.wrote = was.wrote
		}
		next[s] = is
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
// the API server does not retry a write that is cut off, so a slow response is awaited until maxBusyEtcd. The last data from a member
// may be a watch event or another response, so the time since the last write counts too.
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
	elapsed, wait, limit := now.Sub(d.begun), time.Duration(0), maxBusy
	if etcd {
		wait, limit = writeWait-elapsed/4, maxBusyEtcd
	}
	for _, s := range all {
		if left == 0 {
			return
		}
		_, asks := s.Moved()
		was := d.last[s]
		rests := !asks && now.Sub(was.wrote) >= wait || !etcd && now.Sub(was.since) >= maxWait
		switch {
		case !failed && rests && s.CloseAt(was.bytes):
		case failed || elapsed >= limit:
			s.Close()
		default:
			continue
		}
		b.counts.Shed.Add(1)
		left--
	}
}
