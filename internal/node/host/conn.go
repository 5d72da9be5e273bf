package host

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"

	"quorate.dev/quorate/internal/util/limits"
)

// conn is one SSH connection, with a limit on concurrent sessions. It does not reconnect; sshHost replaces it when it breaks.
type conn struct {
	cfg    Config // including settings from the user's SSH configuration
	client *ssh.Client
	wire   *wire
	slots  chan struct{} // one token per running session
	life   context.Context
	end    context.CancelFunc // cancels life when the connection ends
	// noForward is set once sshd has refused to forward.
	noForward atomic.Bool
}

// connect dials and logs in with some credentials, through the jump host when there is one.
func connect(ctx context.Context, c Config, with offer) (*conn, error) {
	keys, err := newHostKeys(c)
	if err != nil {
		return nil, err
	}

	begun, counted := time.Now(), limits.Now()
	n, err := handshake(ctx, c, keys, with)
	if errors.Is(err, errNoPrincipals) {
		keys.onlyPlain = true
		n, err = handshake(ctx, c, keys, with)
	}

	// sshd waits only for its LoginGraceTime, however long a person takes to check a fingerprint.
	wasPaused := time.Since(begun)-limits.Since(counted) > time.Second
	if wasPaused && errors.Is(err, ErrUnreachable) && !errors.Is(err, errNoResponse) && ctx.Err() == nil {
		return handshake(ctx, c, keys, with)
	}
	return n, err
}

func handshake(ctx context.Context, c Config, keys *hostKeys, with offer) (*conn, error) {
	algos, err := keys.algorithms(c.shown())
	if err != nil {
		return nil, err
	}

	login, cancel := limits.Idle(ctx, c.ConnectTimeout)
	defer cancel()
	raw, err := dialWire(login, c)
	if err != nil {
		return nil, err
	}
	w := newWire(raw)
	begun := limits.Now()
	watched := &loginWire{wire: w, ctx: login}
	watched.received()
	ctx, stopWatching := c.Pace.withIdleTimeout(login, func() time.Time { return *watched.last.Load() })
	defer stopWatching()

	methods, verdict := with.methods(ctx, c)
	stop := context.AfterFunc(ctx, func() { w.Close() })
	sc, chans, reqs, err := ssh.NewClientConn(watched, c.shown(), &ssh.ClientConfig{
		User: c.User, Auth: methods, HostKeyCallback: keys.check, HostKeyAlgorithms: algos,
	})
	watched.over.Store(true)
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		w.Close()
		err = explain(ctx, c, err)
		verdict(err)
		return nil, err
	}

	verdict(nil)
	c.Pace.loggedIn(limits.Since(begun))
	n := newConn(c, w, ssh.NewClient(sc, chans, reqs))
	go n.keepAlive(func() { _, _, _ = n.client.SendRequest("keepalive@openssh.com", true, nil) })
	return n, nil
}

func newConn(c Config, w *wire, client *ssh.Client) *conn {
	n := &conn{cfg: c, client: client, wire: w, slots: make(chan struct{}, c.test.sessions)}
	n.life, n.end = context.WithCancel(context.Background())
	go func() {
		_ = n.client.Wait() // those who use the connection get the error
		n.close()
	}()
	return n
}

// loginWire counts what a server sends as progress of the login, until that is over.
type loginWire struct {
	*wire
	ctx  context.Context
	last atomic.Pointer[time.Time] // by limits.Now
	over atomic.Bool
}

func (w *loginWire) Read(p []byte) (int, error) {
	n, err := w.wire.Read(p)
	if n > 0 && !w.over.Load() {
		w.received()
	}
	return n, err
}

func (w *loginWire) received() {
	w.last.Store(new(limits.Now()))
	limits.Progressed(w.ctx)
}

// dialWire opens the transport, directly or through a jump host or proxy command. A host's kernel accepts TCP connections however busy
// the host is, so a timeout means that it is down or far away.
func dialWire(ctx context.Context, c Config) (net.Conn, error) {
	switch {
	case c.own.jump != "":
		return dialProxyJump(ctx, c)
	case c.own.command != "":
		return byCommand(c, "sh", "-c", "exec "+c.tokens(c.own.command))
	case c.Jump != "":
		return dialJump(ctx, c)
	}
	ctx, cancel := c.Pace.limit(ctx, c.DialTimeout)
	defer cancel()
	begun := time.Now()
	raw, err := (&net.Dialer{}).DialContext(ctx, "tcp", c.addr())
	if err != nil {
		return nil, c.unreachable("connect to %s: %w: check that it is up and that its address and ssh.port are correct",
			c.addr(), firstErr(err, ctx))
	}
	c.Pace.took(time.Since(begun))
	return raw, nil
}

// unreachable returns an ErrUnreachable error for a failed connection attempt.
func (c Config) unreachable(format string, args ...any) error {
	return &Error{c.Name, fmt.Errorf(format, args...), unreachable{c.of}}
}

var errNoResponse = errors.New("no response in time (--timeout-factor allows more)")

func firstErr(err error, ctx context.Context) error {
	if ctx.Err() != nil || errors.Is(err, os.ErrDeadlineExceeded) {
		return errNoResponse
	}
	return err
}

// explain turns a handshake failure into an error that says what to do.
func explain(ctx context.Context, c Config, err error) error {
	err = reported{err}
	switch {
	case errors.Is(err, errHostKey):
		return Errorf(c.Name, "%w", err)
	case errors.Is(err, errPasswordWithheld), strings.Contains(err.Error(), "no common algorithm"):
		return Errorf(c.Name, "log in to %s as %s: %w", c.addr(), c.User, refusal{err})
	case strings.Contains(err.Error(), "unable to authenticate"), ranOutOfTries(err):
		return Errorf(c.Name, "%s refused user %s: %w: try ssh -p %d %s@%s, then set ssh.user and ssh.keyFile to values that work",
			c.addr(), c.User, refusal{err}, c.Port, c.User, c.Address)
	case ctx.Err() != nil:
		return c.unreachable("ssh handshake with %s: %w: try ssh %s", c.addr(), errNoResponse, c.Address)
	}
	if c.own.proxied() {
		return c.unreachable("ssh handshake with %s: %w: try ssh %s", c.addr(), err, c.Address)
	}
	return c.unreachable("ssh handshake with %s: %w: is it an SSH server?", c.addr(), err)
}

// ranOutOfTries reports whether sshd has disconnected because of its MaxAuthTries.
func ranOutOfTries(err error) bool {
	return err != nil && strings.Contains(strings.ToLower(err.Error()), "too many authentication failures")
}

func (c *conn) alive() bool { return c.life.Err() == nil }

// close closes the connection, which fails everything that uses it.
func (c *conn) close() {
	c.end()
	c.wire.Close()
	c.client.Close()
}

// wire is a connection that records when it last received data. A busy peer whose keep-alive reply is stuck in a full queue still sends
// window updates, so it counts as alive.
type wire struct {
	net.Conn
	ack      func() // acknowledges received data at once
	lastRead atomic.Int64
}

func newWire(raw net.Conn) *wire {
	w := &wire{Conn: raw, ack: quickAck(raw)}
	w.lastRead.Store(time.Now().UnixNano())
	return w
}

func (w *wire) Read(p []byte) (int, error) {
	n, err := w.Conn.Read(p)
	w.ack()
	if n > 0 {
		w.lastRead.Store(time.Now().UnixNano())
	}
	return n, err
}

// keepAlive sends a request in every interval, and closes the connection after three intervals without any data from the peer.
func (c *conn) keepAlive(request func()) {
	every := limits.Stretch(c.cfg.KeepAlive)
	tick := time.NewTicker(every)
	defer tick.Stop()
	var pending atomic.Bool
	for {
		select {
		case <-c.life.Done():
			return
		case <-tick.C:
		}
		if time.Since(time.Unix(0, c.wire.lastRead.Load())) > 3*every {
			c.close()
			return
		}
		if pending.CompareAndSwap(false, true) {
			go func() {
				request()
				pending.Store(false)
			}()
		}
	}
}

// session waits for a free slot, and opens a session.
func (c *conn) session(ctx context.Context) (*ssh.Session, error) {
	select {
	case c.slots <- struct{}{}:
	case <-c.life.Done():
		return nil, errEnded
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	for {
		s, err := opened(ctx, c, c.client.NewSession, func(s *ssh.Session) { s.Close() })
		var refused *ssh.OpenChannelError
		if err == nil {
			return s, nil
		}
		// sshd may allow fewer sessions than maxSessions, so wait for another one to end.
		if !errors.As(err, &refused) || len(c.slots) <= 1 {
			c.release()
			return nil, err
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			c.release()
			return nil, ctx.Err()
		}
	}
}

func (c *conn) release() { <-c.slots }

var errEnded = errors.New("connection closed")

// opened is await for opening a channel, which x/crypto may never finish if the connection breaks at the same moment.
func opened[T any](ctx context.Context, c *conn, f func() (T, error), discard func(T)) (T, error) {
	both, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.life, cancel)()
	v, err := await(both, f, discard)
	if err != nil && ctx.Err() == nil && both.Err() != nil {
		err = errEnded
	}
	return v, err
}

// until returns a context that is canceled when any of the channels is closed.
func until(ctx context.Context, closed ...<-chan struct{}) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	for _, c := range closed {
		go func() {
			select {
			case <-c:
				cancel()
			case <-ctx.Done():
			}
		}()
	}
	return ctx, cancel
}

// await runs f, and waits for it until ctx is done. A late result is passed to discard.
func await[T any](ctx context.Context, f func() (T, error), discard func(T)) (T, error) {
	type result struct {
		v   T
		err error
	}
	ch := make(chan result, 1)
	go func() {
		v, err := f()
		ch <- result{v, err}
	}()
	select {
	case r := <-ch:
		return r.v, r.err
	case <-ctx.Done():
		go func() {
			if r := <-ch; r.err == nil {
				discard(r.v)
			}
		}()
		var zero T
		return zero, ctx.Err()
	}
}
