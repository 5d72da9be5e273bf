package relay

import (
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Loops is the number of goroutines that relay data.
const Loops = 2 // the same as the number of listeners per address

const (
	maxEvents = 128 // maximum events per epoll_wait
	moment    = 1   // epoll timeout, in milliseconds

	// A loop is busy if its average time between waits, measured over the period count, is less than seldom.
	count, seldom = 10 * time.Millisecond, 500 * time.Microsecond

	// edges are the events to wait for. EPOLLOUT is added only after a write would block, because nearly every new socket would
	// report it.
	edges = unix.EPOLLIN | unix.EPOLLRDHUP | unix.EPOLLET
	broke = unix.EPOLLHUP | unix.EPOLLERR
)

// loop waits for many sockets on its own epoll instance, and relays their data itself. With Go's netpoll, each event would wake a
// goroutine.
type loop struct {
	epoll int

	// bell is an epoll instance that Go's netpoll watches. While rung is set, it is ready whenever epoll is.
	bell   int
	poller syscall.RawConn // bell, as registered with netpoll
	rung   bool            // this and the following are used only by run

	since time.Time // start of the period in which waits are counted
	waits int
	many  bool // the previous period was busy

	mu    sync.Mutex
	socks []*Sock // by descriptor

	again []*Pair // pairs with data left after their turn; used only by run
}

var (
	begin  sync.Once
	all    [Loops]*loop
	next   atomic.Uint32
	failed error
)

func newLoop() (*loop, error) {
	l := &loop{}
	for _, fd := range []*int{&l.epoll, &l.bell} {
		var err error
		if *fd, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
			return nil, err
		}
	}
	if err := unix.EpollCtl(l.bell, unix.EPOLL_CTL_ADD, l.epoll, &unix.EpollEvent{}); err != nil {
		return nil, err
	}
	if err := unix.SetNonblock(l.bell, true); err != nil { // otherwise package os does not poll it
		return nil, err
	}
	var err error
	l.poller, err = os.NewFile(uintptr(l.bell), "epoll").SyscallConn()
	return l, err
}

// someLoop selects a loop, round robin.
func someLoop() (*loop, error) {
	begin.Do(func() {
		for i := range all {
			if all[i], failed = newLoop(); failed != nil {
				return
			}
			go all[i].run()
		}
	})
	return all[next.Add(1)%Loops], failed
}

// add starts watching a socket.
func (l *loop) add(s *Sock) error {
	l.mu.Lock()
	if more := s.fd + 1 - len(l.socks); more > 0 {
		l.socks = append(l.socks, make([]*Sock, more)...)
	}
	l.socks[s.fd] = s
	l.mu.Unlock()
	err := unix.EpollCtl(l.epoll, unix.EPOLL_CTL_ADD, s.fd, &unix.EpollEvent{Events: edges, Fd: int32(s.fd)})
	if err != nil {
		l.remove(s)
	}
	return err
}

// remove must be called before the descriptor is closed, which removes it from epoll.
func (l *loop) remove(s *Sock) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.socks[s.fd] = nil
}

func (l *loop) run() {
	var events [maxEvents]unix.EpollEvent
	var socks [maxEvents]*Sock
	for {
		n := l.wait(events[:])
		l.mu.Lock()
		for i, e := range events[:n] {
			socks[i] = l.socks[e.Fd]
		}
		l.mu.Unlock()
		woken := false
		for i, s := range socks[:n] {
			// A stale event for a reused descriptor is harmless.
			if s == nil {
				continue
			}
			p, waits := s.event(events[i].Events)
			if p != nil {
				l.move(p, s, events[i].Events)
			}
			woken = woken || waits
		}
		clear(socks[:n])
		for range len(l.again) {
			p := l.again[0]
			l.again, p.again = slices.Delete(l.again, 0, 1), false
			l.move(p, nil, 0)
		}
		if woken && l.many {
			runtime.Gosched() // this goroutine is about to block its thread
		}
	}
}

// wait parks the goroutine until there are events, or calls epoll_wait directly while they are frequent.
//
// A thread that blocks in the kernel for long makes the scheduler's monitor poll for its P, which was most of the cost at 100
// requests per second. Parking costs more at high rates, because each event wakes Go's netpoll. So netpoll is notified only while
// the loop is not busy.
func (l *loop) wait(events []unix.EpollEvent) int {
	if len(l.again) > 0 {
		return epollWait(l.epoll, events, 0)
	}
	timeout := 0
	if l.busy() {
		timeout = moment
		l.ring(false)
	}
	n := epollWait(l.epoll, events, timeout)
	if n == 0 {
		l.ring(true)
		err := l.poller.Read(func(uintptr) bool {
			n = epollWait(l.epoll, events, 0)
			return n > 0
		})
		if err != nil {
			panic("relay: wait for sockets: " + err.Error()) // its descriptor is never closed
		}
	}
	return n
}

// busy counts a wait, and reports whether there have been many recently.
func (l *loop) busy() bool {
	l.waits++
	if now := time.Now(); now.Sub(l.since) > count {
		l.many = time.Duration(l.waits)*seldom > now.Sub(l.since)
		l.since, l.waits = now, 0
	}
	return l.many
}

// ring sets whether Go's netpoll is notified of events, including those already pending.
func (l *loop) ring(on bool) {
	if l.rung == on {
		return
	}
	e := unix.EpollEvent{}
	if on {
		e.Events = unix.EPOLLIN
	}
	if err := unix.EpollCtl(l.bell, unix.EPOLL_CTL_MOD, l.epoll, &e); err != nil {
		panic("relay: wait for sockets: " + err.Error())
	}
	l.rung = on
}

func (l *loop) move(p *Pair, s *Sock, event uint32) {
	if p.on(s, event) && !p.again {
		l.again, p.again = append(l.again, p), true
	}
}
