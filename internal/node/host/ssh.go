package host

import (
	"context"
	"errors"
	"time"

	"golang.org/x/crypto/ssh"

	"quorate.dev/quorate/internal/util/limits"
)

// New returns a Host that connects over SSH on first use.
func New(c Config) Host {
	h := &sshHost{cfg: c.withDefaults(), given: c, lock: make(chan struct{}, 1), writes: make(chan struct{}, 1)}
	h.life, h.end = context.WithCancel(context.Background())
	return h
}

// sshHost is a Host over at most one SSH connection at a time. A broken
// connection is replaced at the next call.
type sshHost struct {
	cfg        Config
	given      Config          // as passed to New
	routes     []Config        // with the user's SSH configuration, once that was read; guarded like cur
	life       context.Context // canceled by Close
	end        context.CancelFunc
	lock       chan struct{} // a mutex for cur; a channel, so that waiting can be canceled
	cur        *conn
	failed     failure       // the last failed connection attempt; guarded like cur
	writes     chan struct{} // serializes WriteFiles
	loginNoise noiseLog
	sudo       stopwatch // times the last trySudo
}

// Name returns the host's name in the cluster file.
func (h *sshHost) Name() string { return h.cfg.Name }

// Close closes the connection. The Host cannot be used afterwards.
func (h *sshHost) Close() error {
	h.end()
	h.lock <- struct{}{}
	defer func() { <-h.lock }()
	if h.cur != nil {
		h.cur.close()
		h.cur = nil
	}
	return nil
}

// failure is a failed connection attempt.
type failure struct {
	err error
	at  time.Time
}

// Warm starts connecting to a host in the background, for a caller that is about to use it. Calls that wait for that attempt get its
// error.
func Warm(ctx context.Context, h Host) {
	if s, ok := h.(*sshHost); ok {
		go s.get(ctx)
	}
}

// get returns the current connection, or establishes one. A caller that was waiting while an attempt failed gets that error, because
// another attempt would take as long again.
func (h *sshHost) get(ctx context.Context) (*conn, error) {
	begun := time.Now()
	select {
	case h.lock <- struct{}{}:
	case <-ctx.Done():
		return nil, Errorf(h.cfg.Name, "connect: %w", limits.WithHint(ctx.Err()))
	}
	defer func() { <-h.lock }()
	if h.life.Err() != nil {
		return nil, Errorf(h.cfg.Name, "connection was closed locally")
	}
	if h.cur != nil && h.cur.alive() {
		return h.cur, nil
	}
	if h.failed.at.After(begun) {
		return nil, h.failed.err
	}
	c, err := h.establish(ctx)
	if err != nil {
		if ctx.Err() == nil { // a cancellation says nothing about the host
			h.failed = failure{err, time.Now()}
		}
		return nil, err
	}
	h.cur = c
	return c, nil
}

// establish connects, and verifies that commands can run as root.
func (h *sshHost) establish(ctx context.Context) (*conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(h.life, cancel)()
	if h.routes == nil {
		h.routes = routesTo(ctx, h.given)
	}
	c, err := loginByAny(ctx, h.routes)
	if err != nil {
		return nil, err
	}
	h.routes = []Config{c.cfg} // whatever sudo says, this run repeats no refused login
	if c.cfg.sudo() {
		h.sudo.start()
		err := c.becomeRoot(ctx)
		h.sudo.stop()
		if err != nil {
			if !errors.Is(err, ErrUnreachable) && !isWrongPassword(err) && ctx.Err() == nil {
				c.cfg.cache.write("") // root may work next time
			}
			c.close()
			return nil, c.cfg.hint(err)
		}
		h.routes = []Config{c.cfg} // with sudo's password
	}
	return c, nil
}

// session opens a session. If the connection turns out to be broken, it retries once on a new one. Nothing has run by then, so no command
// is repeated.
func (h *sshHost) session(ctx context.Context) (*ssh.Session, *conn, error) {
	for again := false; ; again = true {
		c, err := h.get(ctx)
		if err != nil {
			return nil, nil, err
		}
		s, err := c.session(ctx)
		if err == nil {
			return s, c, nil
		}
		var refused *ssh.OpenChannelError
		switch {
		case ctx.Err() != nil:
			return nil, nil, Errorf(h.cfg.Name, "open session: %w", limits.WithHint(ctx.Err()))
		case errors.As(err, &refused):
			return nil, nil, Errorf(h.cfg.Name, "sshd refused a session: %w: see MaxSessions in its sshd_config", reported{err})
		case again:
			return nil, nil, lost(h.cfg.Name, "open session", err)
		}
		c.close()
	}
}
