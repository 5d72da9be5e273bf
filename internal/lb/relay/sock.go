package relay

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Sock is a connected TCP socket. It is used by one goroutine, and later by a Pair. Any goroutine may close it.
type Sock struct {
	loop     *loop
	deadline time.Time // for reads and writes

	mu     sync.Mutex
	fd     int     // -1 when it is closed
	pair   *Pair   // relays its data, once it is paired
	waiter *waiter // for the next event
	edge           // until it has a pair
	out    bool    // EPOLLOUT is among its events
}

// edge holds a socket's edge-triggered state.
type edge struct {
	readable bool // as far as is known
	last     bool // EOF or an error is waiting to be read
}

func (e *edge) on(event uint32) {
	e.readable = e.readable || event&comes != 0
	e.last = e.last || event&gone != 0
}

// read records the result of a read into a buffer of most bytes. A short read has drained the socket (epoll(7), question 9):
// further data raises a new event, but an EOF that arrived with this data does not.
func (e *edge) read(n, most int, errno syscall.Errno) {
	switch {
	case errno == unix.EAGAIN:
		*e = edge{}
	case n > 0 && n < most:
		e.readable = e.last
	}
}

// waiter is a goroutine that waits for an event.
type waiter struct {
	event chan struct{}
	timer *time.Timer
}

var waiters = sync.Pool{New: func() any {
	w := &waiter{event: make(chan struct{}, 1), timer: time.NewTimer(time.Hour)}
	w.timer.Stop()
	return w
}}

// newSock takes ownership of a non-blocking descriptor.
func newSock(fd int, on *loop) (*Sock, error) {
	s := &Sock{fd: fd, loop: on}
	if err := on.add(s); err != nil {
		closeFd(fd)
		return nil, fmt.Errorf("watch a connection: %w", err)
	}
	return s, nil
}

// Close closes the connection gracefully: written data is still delivered.
func (s *Sock) Close() { s.close(false) }

// Reset aborts the connection with RST.
func (s *Sock) Reset() { s.close(true) }

// unread reports whether received data is waiting to be read.
func (s *Sock) unread() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fd < 0 {
		return false
	}
	n, err := unix.IoctlGetInt(s.fd, unix.SIOCINQ)
	return err == nil && n > 0
}

func (s *Sock) close(reset bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fd < 0 {
		return
	}
	if reset {
		resetFd(s.fd)
	}
	s.loop.remove(s)
	closeFd(s.fd)
	s.fd = -1
	s.wakeLocked()
}

// rearm rearms the socket, so that its current state raises an event, and adds EPOLLOUT.
func (s *Sock) rearm() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rearmLocked()
}

func (s *Sock) rearmLocked() {
	s.out = true
	if s.fd >= 0 {
		_ = unix.EpollCtl(s.loop.epoll, unix.EPOLL_CTL_MOD, s.fd, &unix.EpollEvent{Events: edges | unix.EPOLLOUT, Fd: int32(s.fd)})
	}
}

// full records that a write would block.
func (s *Sock) full() {
	if !s.out {
		s.rearm()
	}
}

// resetFd makes the next close send RST.
func resetFd(fd int) {
	_ = unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
}

// event records an epoll event, unless the socket is paired. waits reports that a goroutine was waiting for it.
func (s *Sock) event(event uint32) (p *Pair, waits bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pair != nil {
		return s.pair, false
	}
	s.on(event)
	return nil, s.wakeLocked()
}

// join hands the socket and its state to a pair.
func (s *Sock) join(p *Pair) edge {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pair = p
	return s.edge
}

func (s *Sock) wakeLocked() bool {
	w := s.waiter
	if w == nil {
		return false
	}
	s.waiter = nil
	w.event <- struct{}{}
	return true
}

// do calls the non-blocking try until it returns something other than EAGAIN, or the deadline passes. write selects the direction.
func (s *Sock) do(write bool, try func(fd uintptr) syscall.Errno) error {
	var w *waiter
	defer func() {
		if w != nil {
			waiters.Put(w)
		}
	}()
	for {
		s.mu.Lock()
		if s.fd < 0 {
			s.mu.Unlock()
			return os.ErrClosed
		}
		errno := try(uintptr(s.fd))
		if errno != unix.EAGAIN {
			s.mu.Unlock()
			if errno != 0 {
				return errno
			}
			return nil
		}
		if write && !s.out {
			s.rearmLocked()
		}
		if w == nil {
			w = waiters.Get().(*waiter)
		}
		// From here on, an event wakes the waiter.
		s.waiter = w
		s.mu.Unlock()
		if err := s.wait(w); err != nil {
			return err
		}
	}
}

func (s *Sock) wait(w *waiter) error {
	if s.deadline.IsZero() {
		<-w.event
		return nil
	}
	w.timer.Reset(time.Until(s.deadline))
	select {
	case <-w.event:
		w.timer.Stop()
		return nil
	case <-w.timer.C:
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.waiter != w {
		<-w.event // it has just arrived
		return nil
	}
	s.waiter = nil
	return os.ErrDeadlineExceeded
}

// SetDeadline sets the deadline for reads and writes. The zero time removes it.
func (s *Sock) SetDeadline(t time.Time) { s.deadline = t }

// Addresses returns the remote and local addresses.
func (s *Sock) Addresses() (remote, local netip.AddrPort) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if sa, err := unix.Getpeername(s.fd); err == nil {
		remote = fromSockaddr(sa)
	}
	if sa, err := unix.Getsockname(s.fd); err == nil {
		local = fromSockaddr(sa)
	}
	return remote, local
}

// ReadPooled reads once, and takes a pooled buffer only when there is data. The caller releases it with Give. It is nil at EOF.
func (s *Sock) ReadPooled() (b []byte, err error) {
	err = s.do(false, func(fd uintptr) syscall.Errno {
		if !s.readable {
			return unix.EAGAIN
		}
		b = take()
		n, errno := read(fd, b)
		s.read(n, len(b), errno)
		if errno != 0 || n == 0 {
			give(b)
			b = nil
			return errno
		}
		b = b[:n]
		return 0
	})
	return b, err
}

// Give releases a buffer from ReadPooled. It ignores nil.
func Give(b []byte) {
	if b != nil {
		give(b)
	}
}

// Write writes all of b, or returns how much it wrote before an error. On a socket that is still connecting, it waits for the
// connection and fails if that fails.
func (s *Sock) Write(b []byte) (written int, err error) {
	err = s.do(true, func(fd uintptr) syscall.Errno {
		for written < len(b) {
			n, errno := write(fd, b[written:])
			if errno != 0 {
				return errno
			}
			written += n
		}
		return 0
	})
	return written, err
}

// Dial starts a connection that can be paired with the given socket. Connect waits for it.
func Dial(to netip.AddrPort, beside *Sock) (*Sock, error) {
	sa, family := sockaddr(to)
	fd, err := unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, unix.IPPROTO_TCP)
	if err != nil {
		return nil, fmt.Errorf("socket: %w", err)
	}
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)
	if err := unix.Connect(fd, sa); err != nil && !errors.Is(err, unix.EINPROGRESS) {
		closeFd(fd)
		return nil, fmt.Errorf("connect: %w", err)
	}
	return newSock(fd, beside.loop)
}

// Connect waits until the connection is established or has failed. If the deadline passes first, it may be called again.
func (s *Sock) Connect(to netip.AddrPort) error {
	sa, _ := sockaddr(to)
	return s.do(true, func(fd uintptr) syscall.Errno {
		switch err := unix.Connect(int(fd), sa); err {
		case nil, unix.EISCONN:
			return 0
		case unix.EALREADY, unix.EINPROGRESS, unix.EINTR:
			return unix.EAGAIN
		default:
			errno, _ := errors.AsType[syscall.Errno](err)
			return errno
		}
	})
}

func sockaddr(a netip.AddrPort) (unix.Sockaddr, int) {
	if ip := a.Addr().Unmap(); ip.Is4() {
		return &unix.SockaddrInet4{Port: int(a.Port()), Addr: ip.As4()}, unix.AF_INET
	}
	return &unix.SockaddrInet6{Port: int(a.Port()), Addr: a.Addr().As16()}, unix.AF_INET6
}

func fromSockaddr(sa unix.Sockaddr) netip.AddrPort {
	switch sa := sa.(type) {
	case *unix.SockaddrInet4:
		return netip.AddrPortFrom(netip.AddrFrom4(sa.Addr), uint16(sa.Port))
	case *unix.SockaddrInet6:
		return netip.AddrPortFrom(netip.AddrFrom16(sa.Addr).Unmap(), uint16(sa.Port))
	}
	return netip.AddrPort{}
}
