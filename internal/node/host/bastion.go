package host

import (
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"quorate.dev/quorate/internal/util/limits"
)

// Bastions lets hosts share logins to their jump hosts. With one login per host, sshd would drop most of them: by default, it starts
// dropping connections once ten are unauthenticated (MaxStartups). Forwarded connections do not count toward MaxSessions. The zero value
// is ready to use, and a login ends when its last host disconnects.
type Bastions struct {
	mu      sync.Mutex
	current map[bastionKey]*bastion
}

// bastionKey holds everything that a login depends on. Only hosts with equal keys share one.
type bastionKey struct {
	jump, user, keyFile, passwordFile, knownHostsFile string
	proxyJump                                         string
}

// forwardsPerLogin keeps sshd on the jump host below its usual limit of 1,024 open files. Closed connections count too, because
// sshd goes on connecting to an unreachable host for minutes after quorate has given up.
const forwardsPerLogin = 250

// bastion is one login to a jump host.
type bastion struct {
	ready chan struct{} // closed once the next three fields are set
	conn  *conn         // for ssh.jump
	dir   string        // for ProxyJump: see startMaster
	err   error

	end          context.CancelFunc
	users, total int // guarded by Bastions.mu
}

// usable reports whether the login is in progress or still works.
func (b *bastion) usable() bool {
	select {
	case <-b.ready:
	default:
		return true
	}
	if b.dir != "" {
		_, err := os.Stat(masterSocket(b.dir))
		return err == nil
	}
	return b.err == nil && (b.conn == nil || b.conn.alive())
}

// join returns a login that serves at most limit connections, and starts one if necessary. The caller must call leave. The context
// of open ends when the last user has left.
func (all *Bastions) join(key bastionKey, limit int, open func(context.Context, *bastion)) (b *bastion, leave func()) {
	if all == nil {
		all = &Bastions{}
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if b = all.current[key]; b == nil || b.users == 0 || b.total >= limit || !b.usable() {
		ctx, cancel := context.WithCancel(context.Background())
		b = &bastion{ready: make(chan struct{}), end: cancel}
		go func() {
			defer close(b.ready)
			open(ctx, b)
		}()
		if all.current == nil {
			all.current = map[bastionKey]*bastion{}
		}
		all.current[key] = b
	}
	b.users++
	b.total++
	return b, sync.OnceFunc(func() {
		all.mu.Lock()
		b.users--
		last := b.users == 0
		all.mu.Unlock()
		if last {
			b.close()
		}
	})
}

func (b *bastion) close() {
	b.end()
	<-b.ready
	if b.conn != nil {
		b.conn.close()
	}
	_ = os.RemoveAll(b.dir) // it holds only a socket
}

// dialJump connects to a host through ssh.jump. If the shared login turns out to be broken, it tries once more with a new one.
func dialJump(ctx context.Context, c Config) (net.Conn, error) {
	key := bastionKey{jump: c.Jump, user: c.User, keyFile: c.KeyFile, passwordFile: c.JumpPasswordFile, knownHostsFile: c.KnownHostsFile}
	for again := false; ; again = true {
		b, leave := c.Bastions.join(key, forwardsPerLogin, func(ctx context.Context, b *bastion) { b.conn, b.err = loginToJump(ctx, c) })
		if err := b.await(ctx, c); err != nil {
			leave()
			return nil, err
		}
		raw, err := b.conn.forward(ctx, c)
		if err == nil {
			// A channel's Read and Write block until the jump host confirms Close, which it may never do for a hung host.
			return jumped{newNetConn(raw, "tcp", c.addr()), sync.OnceFunc(func() { go raw.Close(); leave() })}, nil
		}
		broken := !errors.As(err, new(*ssh.OpenChannelError)) && !errors.Is(err, errNoResponse)
		if broken {
			b.conn.close()
		}
		leave()
		switch {
		case !broken:
			return nil, c.unreachable("connect to %s from jump host %s: %w: try it there with nc -z %s %d",
				c.addr(), c.Jump, reported{err}, c.Address, c.Port)
		case again:
			return nil, c.unreachable("the connection to jump host %s was lost: %w", c.Jump, reported{err})
		}
	}
}

func loginToJump(ctx context.Context, c Config) (*conn, error) {
	jc, err := c.jump(ctx)
	if err != nil {
		return nil, err
	}
	begun := limits.Now()
	j, err := login(ctx, jc)
	if err == nil && limits.Since(begun) > farLogin {
		go func() {
			if s, err := j.client.NewSession(); err == nil {
				_ = s.Run(noDelayCommand) // the jump host need not allow it
			}
		}()
	}
	return j, jc.hint(err)
}

// sshd and an ssh master turn Nagle's algorithm off only for a connection that has run a command. Until then, each small message waits
// for the acknowledgement of the one before, which can triple the time of a query. That matters if the login has taken farLogin.
const (
	noDelayCommand = "true"
	farLogin       = 400 * time.Millisecond
)

// await waits for the login. Its error names the host that started it, so each of the others gets a copy with its own name.
func (b *bastion) await(ctx context.Context, c Config) error {
	select {
	case <-ctx.Done():
		return c.unreachable("log in to jump host %s: %w", c.Jump, errNoResponse)
	case <-b.ready:
	}
	first, is := b.err.(*Error)
	if !is {
		return b.err
	}
	own := &Error{Host: c.Name + jumpSuffix, Err: first.Err}
	if first.connectErr != nil {
		own.connectErr = unreachable{c.of}
	}
	return own
}

// forward asks the jump host to connect to a host.
func (j *conn) forward(ctx context.Context, c Config) (net.Conn, error) {
	dialing, giveUp := context.WithCancel(ctx)
	defer giveUp()
	limit, cancel := c.Pace.limit(dialing, c.DialTimeout)
	defer cancel()
	// The request may be queued behind the data of other hosts. Only a reply to a later one shows that the jump host has seen it.
	defer context.AfterFunc(limit, func() {
		_, _, _ = j.client.SendRequest("keepalive@openssh.com", true, nil) // it fails when the connection does
		giveUp()
	})()
	begun := time.Now()
	raw, err := opened(dialing, j, func() (net.Conn, error) { return j.client.Dial("tcp", c.addr()) }, func(n net.Conn) { n.Close() })
	switch {
	case err == nil:
		c.Pace.took(time.Since(begun))
	case ctx.Err() != nil || dialing.Err() != nil && j.alive():
		err = errNoResponse
	}
	return raw, err
}

// jumped is a connection through a jump host.
type jumped struct {
	net.Conn
	leave func()
}

func (j jumped) Close() error {
	err := j.Conn.Close()
	j.leave()
	return err
}
