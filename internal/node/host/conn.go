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

// connect dials and logs in, through the jump host when there is one.
func connect(ctx context.Context, c Config) (*conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	timer := time.AfterFunc(c.ConnectTimeout, cancel)
	defer timer.Stop()

	methods, agent, err := credentials(c)
	if err != nil {
		return nil, err
	}
	defer agent.Close()
	var prompting, prompted atomic.Bool // whether the user is being, or was, prompted about the host key
	keys, err := newHostKeys(c, func() { timer.Stop(); prompting.Store(true); prompted.Store(true) },
		func() { timer.Reset(c.ConnectTimeout); prompting.Store(false) })
	if err != nil {
		return nil, err
	}
	algos, err := keys.algorithms(c.shown())
	if err != nil {
		return nil, err
	}
	raw, err := dialWire(ctx, c)
	if err != nil {
		return nil, err
	}
	w := &wire{Conn: raw, ack: quickAck(raw)}
	w.lastRead.Store(time.Now().UnixNano())
	begun := time.Now()
	ctx, stopWatching := c.Pace.withIdleTimeout(ctx, func() time.Time {
		if prompting.Load() {
			w.lastRead.Store(time.Now().UnixNano())
		}
		return time.Unix(0, w.lastRead.Load())
	})
	defer stopWatching()
	stop := context.AfterFunc(ctx, func() { w.Close() })
	sc, chans, reqs, err := ssh.NewClientConn(w, c.shown(), &ssh.ClientConfig{
		User: c.User, Auth: methods, HostKeyCallback: keys.check, HostKeyAlgorithms: algos,
	})
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		w.Close()
		return nil, explain(ctx, c, err)
	}
	if !prompted.Load() {
		c.Pace.loggedIn(time.Since(begun))
	}
	n := &conn{
		cfg: c, client: ssh.NewClient(sc, chans, reqs), wire: w,
		slots: make(chan struct{}, c.test.sessions),
	}
	n.life, n.end = context.WithCancel(context.Background())
	go func() {
		n.client.Wait()
		n.close()
	}()
	go n.keepAlive(c.KeepAlive)
	return n, nil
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

var errNoResponse = errors.New("no response in time")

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
	case strings.Contains(err.Error(), "unable to authenticate"):
		return Errorf(c.Name, "%s refused user %s: %w: try ssh -p %d %s@%s, then set ssh.user and ssh.keyFile to values that work",
			c.addr(), c.User, refusal{err}, c.Port, c.User, c.Address)
	case ctx.Err() != nil:
		err = errNoResponse
	}
	if c.own.proxied() {
		return c.unreachable("ssh handshake with %s: %w: try ssh %s", c.addr(), err, c.Address)
	}
	return c.unreachable("ssh handshake with %s: %w: is it an SSH server?", c.addr(), err)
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

func (w *wire) Read(p []byte) (int, error) {
	n, err := w.Conn.Read(p)
	w.ack()
	if n > 0 {
		w.lastRead.Store(time.Now().UnixNano())
	}
	return n, err
}

// keepAlive sends a request in every interval, and closes the connection after three intervals without any data from the peer.
func (c *conn) keepAlive(every time.Duration) {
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
				c.client.SendRequest("keepalive@openssh.com", true, nil)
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
