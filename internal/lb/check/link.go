package check

import (
	"context"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// maxIdle bounds the idle connections of a link.
const maxIdle = 4

// link is a transport for one check or a series of checks, and the connections that it opened.
type link struct {
	transport *http.Transport
	lost      atomic.Pointer[func()]
	open      *conns // of all links to this backend

	mu     sync.Mutex
	conns  []net.Conn
	closed bool
}

func newLink(a *checker, lost func()) *link {
	l := &link{open: &a.conns}
	l.lost.Store(&lost)
	dialer := &net.Dialer{Timeout: a.giveUp}
	dialer.SetMultipathTCP(false)
	if a.target.Interval > time.Second {
		// TCP keepalives cover the time between checks: an unreachable host breaks the connection after two seconds. That only
		// triggers the next check, so a lost packet does no harm.
		dialer.KeepAliveConfig = net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second, Count: 1}
	}
	l.transport = &http.Transport{
		TLSClientConfig: a.tls.Clone(), ForceAttemptHTTP2: a.read.http2(), DisableCompression: true,
		// If a response takes longer than the interval, the next check needs its own connection. Keep it, because handshakes are
		// expensive for both sides.
		MaxIdleConnsPerHost: maxIdle, MaxResponseHeaderBytes: 16 << 10, ReadBufferSize: 2 << 10, WriteBufferSize: 2 << 10,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := dialer.DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return l.add(c)
		},
	}
	return l
}

func (l *link) add(c net.Conn) (net.Conn, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		c.Close()
		return nil, net.ErrClosed
	}
	l.conns = append(l.conns, c)
	l.open.add(c)
	return &watched{Conn: c, link: l}, nil
}

// retire stops reporting when this link breaks.
func (l *link) retire() {
	l.lost.Store(nil)
	l.transport.CloseIdleConnections()
}

// supersede retires the link, and closes it once its checks have finished.
func (l *link) supersede(giveUp time.Duration) {
	time.AfterFunc(giveUp, func() { l.close() })
	l.retire()
}

// close closes the link's connections, and reports whether the link was already closed.
func (l *link) close() (before bool) {
	l.retire()
	l.mu.Lock()
	defer l.mu.Unlock()
	before, l.closed = l.closed, true
	for _, c := range l.conns {
		l.open.remove(c)
		c.Close()
	}
	l.conns = nil
	return before
}

// forget drops a connection that ended. The transport may open another one.
func (l *link) forget(c net.Conn) {
	l.open.remove(c)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns = slices.DeleteFunc(l.conns, func(have net.Conn) bool { return have == c })
}

// watched detects immediately when the peer closes an idle connection, because the transport always has a read pending. A TLS
// close_notify causes no error here; the transport then closes the connection itself.
type watched struct {
	net.Conn
	link *link
	once sync.Once
}

func (w *watched) Read(b []byte) (int, error) {
	n, err := w.Conn.Read(b)
	if err != nil {
		w.ended()
	}
	return n, err
}

func (w *watched) Close() error {
	err := w.Conn.Close()
	w.ended()
	return err
}

func (w *watched) ended() {
	w.once.Do(func() {
		w.link.forget(w.Conn)
		if lost := w.link.lost.Load(); lost != nil {
			(*lost)()
		}
	})
}
