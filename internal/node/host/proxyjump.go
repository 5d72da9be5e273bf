package host

import (
	"context"
	"errors"
	"net"
	"os/exec"
	"strings"

	"quorate.dev/quorate/internal/util/limits"
)

// forwardsPerMaster keeps an ssh master process, which has four files open for each connection, below macOS's limit of 256.
const forwardsPerMaster = 50

// dialProxyJump connects to a host as ssh does for a ProxyJump, so that the jump host may use anything that ssh supports. Hosts share
// a master process. Without one, each ssh logs in by itself and reports its own error.
func dialProxyJump(ctx context.Context, c Config) (net.Conn, error) {
	options, leave, err := proxyJumpOptions(ctx, c, c.addr())
	if err != nil {
		return nil, err
	}
	raw, err := byCommand(c, "ssh", options...)
	if err != nil {
		leave()
		return nil, err
	}
	return jumped{raw, leave}, nil
}

// proxyJumpOptions waits for the login to the jump host, and returns the arguments with which ssh connects from there to an address.
func proxyJumpOptions(ctx context.Context, c Config, address string) (args []string, leave func(), err error) {
	b, leave := joinProxyJump(c)
	select {
	case <-ctx.Done():
		leave()
		return nil, nil, c.unreachable("log in to jump host %s: %w", c.own.jump, errNoResponse)
	case <-b.ready:
	}
	if b.err != nil {
		leave()
		return nil, nil, Errorf(c.Name+jumpSuffix, "%s: try ssh %s", b.err.Error(), c.own.jump) // not a refusal by the host itself
	}

	options := []string{"-W", address}
	if b.dir != "" {
		options = append(options, "-S", masterSocket(b.dir))
	}
	return jumpArgs(c.own.jump, options...), leave, nil
}

func joinProxyJump(c Config) (b *bastion, leave func()) {
	return c.Bastions.join(bastionKey{proxyJump: c.own.jump}, forwardsPerMaster, func(ctx context.Context, b *bastion) {
		// The user's own master, if one is running, is used without an option.
		check, cancel := limits.With(ctx, limits.SSHConfig)
		defer cancel()
		if exec.CommandContext(check, "ssh", jumpArgs(c.own.jump, "-O", "check")...).Run() == nil {
			return
		}

		_, c.noPrompt = c.Passwords.exhausted.Load(c.own.jump)
		begun := limits.Now()
		dir, err := startMaster(ctx, c, func(options ...string) []string { return jumpArgs(c.own.jump, options...) })
		b.dir = dir
		if err == nil && limits.Since(begun) > farLogin {
			// If the session is refused, the ProxyCommand keeps ssh from logging in again.
			options := []string{"-n", "-T", "-a", "-x", "-S", masterSocket(dir), "-o", "ClearAllForwardings=yes", "-o", "ProxyCommand=false"}
			lastHop := c.own.jump[strings.LastIndexByte(c.own.jump, ',')+1:]
			cmd := exec.CommandContext(ctx, "ssh", append(jumpArgs(lastHop, options...), noDelayCommand)...)
			go func() { _ = cmd.Run() }() // the jump host need not allow it
		}
		if errors.As(err, new(refusal)) { // each host would repeat it
			b.err = err
			c.Passwords.exhausted.Store(c.own.jump, true)
		}
	})
}

// holdProxyJump keeps the login to the jump host open between two attempts to log in to a host, since it may have taken a second factor.
func holdProxyJump(c Config) (release func()) {
	if c.own.jump == "" || c.Bastions == nil {
		return func() {}
	}

	b, leave := joinProxyJump(c)
	c.Bastions.mu.Lock()
	defer c.Bastions.mu.Unlock()
	b.total-- // this is no connection
	return leave
}

// jumpArgs returns the arguments with which ssh logs in to the last host of a ProxyJump. It does not prompt unless an option allows it.
func jumpArgs(jump string, options ...string) []string {
	last := jump
	if i := strings.LastIndexByte(jump, ','); i >= 0 {
		options, last = append(options, "-J", jump[:i]), jump[i+1:]
	}
	if !strings.HasPrefix(last, "ssh://") {
		last = "ssh://" + last
	}
	return sshArgs(last, options...)
}
