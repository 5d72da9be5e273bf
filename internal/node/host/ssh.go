package host

import (
	"context"
	_ "embed"
	"errors"
	"io"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"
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
	full       *Config         // with the user's SSH configuration, once that was read; guarded like cur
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
		return nil, Errorf(h.cfg.Name, "connect: %w", ctx.Err())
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
	if h.full == nil {
		full := configured(ctx, h.given).withDefaults()
		h.full = &full
	}
	c, err := login(ctx, *h.full)
	if err != nil {
		return nil, h.full.hint(err)
	}
	if c.cfg.sudo() {
		h.sudo.start()
		err := c.trySudo(ctx)
		h.sudo.stop()
		if err != nil {
			c.close()
			return nil, h.full.hint(err)
		}
	}
	h.full = &c.cfg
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
			return nil, nil, Errorf(h.cfg.Name, "open session: %w", ctx.Err())
		case errors.As(err, &refused):
			return nil, nil, Errorf(h.cfg.Name, "sshd refused a session: %w: see MaxSessions in its sshd_config", reported{err})
		case again:
			return nil, nil, lost(h.cfg.Name, "open session", err)
		}
		c.close()
	}
}

// skipTo is a script that discards stdin up to a marker line, then execs its arguments. POSIX requires read to consume nothing beyond the
// line. sudo reads the password from stdin only if it needs one, so this ensures that the command never sees it. The file is a
// single line without comments, because it is part of every command line that sudo logs.
//
//go:embed skipto.sh
var skipTo string

const marker = "--quorate: input follows--"

// asRoot returns the remote shell command that runs argv as root, and the text that must precede its input.
func (c *conn) asRoot(argv []string) (command, first string, err error) {
	switch {
	case !c.cfg.sudo():
	case c.cfg.SudoPasswordFile == "":
		argv = append([]string{"sudo", "-n", "-H", "--"}, argv...)
	default:
		pw, err := readSecret(c.cfg.SudoPasswordFile)
		if err != nil {
			return "", "", Errorf(c.cfg.Name, "read ssh.sudoPasswordFile: %w", err)
		}
		argv = append([]string{"sudo", "-S", "-p", "", "-H", "--", "sh", "-c", strings.TrimSpace(skipTo), "sh", marker}, argv...)
		first = pw + "\n" + marker + "\n"
	}
	command = "exec " + quoteAll(argv)
	if len(command) > 120<<10 { // Linux limits one argument to 128 KiB
		return "", "", Errorf(c.cfg.Name, "arguments of %d bytes are too long for a shell: pass them on stdin", len(command))
	}
	return command, first, nil
}

// trySudo verifies sudo once per connection, so that a wrong password is tried only once and no command's input is fed to sudo's prompt.
func (c *conn) trySudo(ctx context.Context) error {
	command, first, err := c.asRoot([]string{"true"})
	if err != nil {
		return err
	}
	began := time.Now()
	s, err := c.session(ctx)
	if err != nil {
		return lost(c.cfg.Name, "open session", err)
	}
	defer c.release()
	defer s.Close()
	// Send only the password. If it is wrong, sudo then reads EOF.
	s.Stdin = io.Reader(strings.NewReader(strings.SplitAfter(first, "\n")[0]))
	out := &buffer{maxBytes: maxStderr, full: make(chan struct{})}
	s.Stdout, s.Stderr = out, out
	waiting, stop := until(ctx, out.full)
	defer stop()
	_, err = await(waiting, func() (struct{}, error) { return struct{}{}, s.Run(command) }, func(struct{}) {})
	var exit *ssh.ExitError
	switch {
	case out.isFull():
		return loginOutputError(c.cfg.Name, "sudo")
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return cutShort(ctx, c.cfg.Name, "sudo", began)
	case !errors.As(err, &exit):
		return lost(c.cfg.Name, "sudo", err)
	case strings.Contains(string(out.Bytes()), "must have a tty"):
		return Errorf(c.cfg.Name, "user %s cannot become root because sudo requires a terminal: put %q into /etc/sudoers.d/quorate there",
			c.cfg.User, "Defaults:"+c.cfg.User+" !requiretty")
	case exit.ExitStatus() == 127: // command not found
		return Errorf(c.cfg.Name, "user %s cannot become root: %s: install sudo there, or set ssh.user: root", c.cfg.User,
			lastLine(string(out.Bytes())))
	case c.cfg.SudoPasswordFile == "":
		return Errorf(c.cfg.Name, "user %s cannot become root: %s: put %q into /etc/sudoers.d/quorate there, or set ssh.sudoPasswordFile",
			c.cfg.User, lastLine(string(out.Bytes())), c.cfg.User+" ALL=(ALL) NOPASSWD: ALL")
	}
	return Errorf(c.cfg.Name, "user %s cannot become root with the password in %s: %s",
		c.cfg.User, c.cfg.SudoPasswordFile, lastLine(string(out.Bytes())))
}
