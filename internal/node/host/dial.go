package host

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"quorate.dev/quorate/internal/util/plain"
)

// Dial opens a connection from the host. It uses SSH forwarding or, if sshd forbids that, a relay command on the host.
func (h *sshHost) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if network != "tcp" && network != "unix" {
		return nil, Errorf(h.cfg.Name, "dial %s %s: network must be tcp or unix", network, addr)
	}
	for again := false; ; again = true {
		c, err := h.get(ctx)
		if err != nil {
			return nil, err
		}
		// Forwarding connects as the login user, who may not be allowed to open root's sockets.
		if c.noForward.Load() || network == "unix" && c.cfg.sudo() {
			return h.dialByCommand(ctx, network, addr)
		}
		raw, err := opened(ctx, c, func() (net.Conn, error) { return c.client.Dial(network, addr) }, func(n net.Conn) { n.Close() })
		var refused *ssh.OpenChannelError
		switch {
		case err == nil:
			return newNetConn(raw, network, addr), nil
		case ctx.Err() != nil:
			return nil, h.dialError(network, addr, ctx.Err())
		case errors.As(err, &refused):
			if refused.Reason == ssh.Prohibited || refused.Reason == ssh.UnknownChannelType {
				c.noForward.Store(network == "tcp")
				return h.dialByCommand(ctx, network, addr)
			}
			if network == "unix" { // sshd reports a forbidden socket as a failed connection
				return h.dialByCommand(ctx, network, addr)
			}
			return nil, h.dialError(network, addr, errors.New(plain.Line(clip(refused.Message, 300))))
		case again:
			return nil, lost(h.cfg.Name, "dial "+addr, err)
		}
		c.close()
	}
}

func (h *sshHost) dialError(network, addr string, err error) error {
	return &net.OpError{Op: "dial", Net: network, Addr: hostAddr{network, addr}, Err: fmt.Errorf("from %s: %w", h.cfg.Name, err)}
}

// relay is a script that connects stdin and stdout to a socket. Once connected, it prints "ready", or socat's own message, on stderr.
//
//go:embed relay.sh
var relay string

func (h *sshHost) dialByCommand(ctx context.Context, network, addr string) (net.Conn, error) {
	argv := []string{"sh", "-c", relay, "sh", network, addr}
	if network == "tcp" {
		host, port, err := net.SplitHostPort(addr)
		if err != nil {
			return nil, h.dialError(network, addr, err)
		}
		argv = append(argv[:len(argv)-1], host, port)
	}
	out, in := io.Pipe()
	output := &readiness{buffer: buffer{maxBytes: maxStderr}, ready: make(chan struct{})}
	p, err := h.start(ctx, "dial "+addr, argv, in, output)
	if err != nil {
		return nil, err
	}
	ended := make(chan error, 1)
	go func() {
		err := p.wait()
		output.Write(p.error)
		in.CloseWithError(io.EOF)
		ended <- err
	}()
	if _, err := io.WriteString(p.stdin, p.first); err != nil {
		p.kill()
		return nil, lost(h.cfg.Name, "dial "+addr, err)
	}
	select {
	case <-output.ready:
		return newNetConn(&commandConn{Reader: out, p: p, out: out}, network, addr), nil
	case <-p.noisy:
		go p.kill()
		out.Close()
		return nil, h.dialError(network, addr, loginOutputError(h.cfg.Name, "dial"))
	case err := <-ended:
		if isExit(err) || err == nil {
			return nil, h.dialError(network, addr, errors.New(output.why()))
		}
		return nil, lost(h.cfg.Name, "dial "+addr, err)
	case <-ctx.Done():
		go p.kill()
		out.Close()
		return nil, h.dialError(network, addr, ctx.Err())
	}
}

// readiness watches the relay's stderr for the message that it has connected.
type readiness struct {
	buffer
	once  sync.Once
	ready chan struct{}
}

func (r *readiness) Write(p []byte) (int, error) {
	n, err := r.buffer.Write(p)
	if s := string(r.Bytes()); strings.HasPrefix(s, "ready\n") || strings.Contains(s, "starting data transfer loop") {
		r.once.Do(func() { close(r.ready) })
	}
	return n, err
}

// why returns the line with the error, which for socat is not the last one.
func (r *readiness) why() string {
	all := string(r.Bytes())
	for line := range strings.Lines(all) {
		if _, e, ok := strings.Cut(line, "] E "); ok {
			return lastLine(e)
		}
	}
	return lastLine(all)
}

// commandConn is the relay's stdin and stdout.
type commandConn struct {
	io.Reader
	p   *process
	out *io.PipeReader
}

func (c *commandConn) Write(b []byte) (int, error) { return c.p.stdin.Write(b) }

func (c *commandConn) Close() error {
	c.out.Close()
	c.p.stdin.Close()
	time.AfterFunc(time.Second, c.p.kill) // it normally exits at the end of its input
	return nil
}
