package host

import (
	"context"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
)

// forwardsPerMaster keeps an ssh master process, which has four files open for each connection, below macOS's limit of 256.
const forwardsPerMaster = 50

// dialProxyJump connects to a host as ssh does for a ProxyJump, so that the jump host may use anything that ssh supports. Hosts share
// a master process. Without one, each ssh logs in by itself and reports its own error.
func dialProxyJump(ctx context.Context, c Config) (net.Conn, error) {
	b, leave := c.Bastions.join(bastionKey{proxyJump: c.own.jump}, forwardsPerMaster, func(ctx context.Context, b *bastion) {
		ctx, cancel := context.WithTimeout(ctx, c.DialTimeout)
		defer cancel()
		b.dir = startMaster(ctx, c.own.jump)
	})
	select {
	case <-ctx.Done():
		leave()
		return nil, c.unreachable("log in to jump host %s: %w", c.own.jump, errNoResponse)
	case <-b.ready:
	}
	options := []string{"-W", c.addr()}
	if b.dir != "" {
		options = append(options, "-S", masterSocket(b.dir))
	}
	raw, err := byCommand(c, "ssh", jumpArgs(c.own.jump, options...)...)
	if err != nil {
		leave()
		return nil, err
	}
	return jumped{raw, leave}, nil
}

// jumpArgs returns the arguments with which ssh logs in to the last host of a ProxyJump, without any prompt.
func jumpArgs(jump string, options ...string) []string {
	args := []string{"-o", "BatchMode=yes"}
	home, _ := os.UserHomeDir()
	if u, err := user.Current(); err == nil && u.HomeDir != home { // ssh ignores $HOME
		args = append(args, "-F", filepath.Join(home, ownConfig[2:]))
	}
	last := jump
	if i := strings.LastIndexByte(jump, ','); i >= 0 {
		args, last = append(args, "-J", jump[:i]), jump[i+1:]
	}
	if !strings.HasPrefix(last, "ssh://") {
		last = "ssh://" + last
	}
	return slices.Concat(args, options, []string{"--", last})
}

// startMaster leaves an ssh in the background that is logged in to a jump host, and returns the private directory of its socket. That
// ssh exits once it has been idle for a few seconds, even if quorate is killed. The result is "" if the login fails, or if the user
// has configured connection sharing already.
func startMaster(ctx context.Context, jump string) (dir string) {
	settings, err := exec.CommandContext(ctx, "ssh", jumpArgs(jump, "-T", "-G")...).Output()
	if err != nil || strings.Contains(string(settings), "\ncontrolpath ") {
		return ""
	}
	if dir, err = os.MkdirTemp("", "quorate-ssh-"); err != nil {
		return ""
	}
	args := jumpArgs(jump, "-f", "-N", "-M", "-S", masterSocket(dir), "-o", "ControlPersist=5", "-o", "ClearAllForwardings=yes")
	if exec.CommandContext(ctx, "ssh", args...).Run() != nil {
		_ = os.RemoveAll(dir)
		return ""
	}
	return dir
}

func masterSocket(dir string) string { return filepath.Join(dir, "s") }
