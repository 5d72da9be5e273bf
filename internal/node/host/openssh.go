package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"quorate.dev/quorate/internal/util/limits"
)

// sshArgs returns the arguments for running ssh with the user's configuration. The first value of an option wins.
func sshArgs(destination string, options ...string) []string {
	args := slices.Concat(options, []string{"-o", "BatchMode=yes"})
	home, _ := os.UserHomeDir()
	if u, err := user.Current(); err == nil && u.HomeDir != home && hasOwnConfig() { // ssh ignores $HOME
		args = append(args, "-F", filepath.Join(home, ownConfig[2:]))
	}
	return append(args, "--", destination)
}

// sshRefused matches what ssh prints if it has reached a server, and could not log in.
var sshRefused = regexp.MustCompile(`(?i)Permission denied \(|Too many authentication failures`)

// sshRejectedKey is what ssh prints if it does not trust a host's key.
const sshRejectedKey = "Host key verification failed"

// startMaster leaves an ssh in the background that is logged in, and returns the private directory of its socket. That ssh exits once it
// has been idle for a few seconds, even if quorate is killed. If it needs a person, and there is a terminal, it is allowed to prompt.
func startMaster(ctx context.Context, c Config, args func(options ...string) []string) (dir string, err error) {
	if dir, err = os.MkdirTemp("", "quorate-ssh-"); err != nil {
		return "", err
	}
	interval := strconv.Itoa(max(1, int(limits.Stretch(c.KeepAlive).Seconds())))
	options := []string{"-f", "-N", "-M", "-S", masterSocket(dir), "-o", "ControlPersist=5", "-o", "ClearAllForwardings=yes",
		"-o", "ServerAliveInterval=" + interval, "-o", "ServerAliveCountMax=3"}

	unattended, cancel := limits.With(ctx, c.ConnectTimeout)
	defer cancel()
	err = runMaster(unattended, dir, args(options...))

	if errors.As(err, new(refusal)) && c.AskPassword != nil && !c.noPrompt {
		promptMu.Lock()
		resume := limits.Pause()
		timeout := "ConnectTimeout=" + strconv.Itoa(max(1, int(limits.Stretch(c.ConnectTimeout).Seconds())))
		err = runMaster(ctx, dir, args(append(options, "-o", "BatchMode=no", "-o", timeout)...))
		resume()
		promptMu.Unlock()
	}
	if err != nil {
		_ = os.RemoveAll(dir) // it holds only a log
		return "", err
	}
	return dir, nil
}

func runMaster(ctx context.Context, dir string, args []string) error {
	log, err := os.Create(filepath.Join(dir, "log")) // the master would keep a pipe open
	if err != nil {
		return err
	}
	defer log.Close()

	cmd := exec.CommandContext(ctx, "ssh", args...)
	cmd.Stderr = log
	if err = cmd.Run(); err == nil {
		return nil
	}

	output, _ := os.ReadFile(log.Name()) // without it, the exit status has to do
	for line := range strings.Lines(string(output)) {
		if strings.Contains(line, sshRejectedKey) {
			return refusal{fmt.Errorf("%w: %s", errHostKey, lastLine(line))}
		}
		if sshRefused.MatchString(line) {
			return refusal{errors.New(lastLine(line))}
		}
	}
	return firstErr(errors.New(cmp.Or(lastLine(string(output)), err.Error())), ctx)
}

func masterSocket(dir string) string { return filepath.Join(dir, "s") }

// loginWithSSH lets OpenSSH log in to a host, and uses its connection. That is the user's own master, if one is running.
func loginWithSSH(ctx context.Context, c Config) (*conn, error) {
	// Host keys are checked as strictly as by quorate itself.
	checking := "yes"
	if c.Confirm != nil {
		checking = "ask"
	} else if c.own.acceptNew {
		checking = "accept-new"
	}
	target := []string{"-l", c.User, "-p", strconv.Itoa(c.Port), "-o", "StrictHostKeyChecking=" + checking}
	if c.own.borrowed {
		target = append(target, "-o", "HostName="+c.Address)
	}
	sshChecksSameKey := c.own.recorded == "" || (c.own.recorded == c.addr() && c.own.alias == "")
	if c.own.onlyKnown {
		target = append(target, "-o", `UserKnownHostsFile="`+strings.Join(c.own.userKnownHosts(), `" "`)+`"`)
	}
	hasOwnIdentity := c.own.borrowed || c.own.onlyKnown || !sshChecksSameKey
	if hasOwnIdentity {
		target = append(target, "-o", "HostKeyAlias="+knownhosts.Normalize(c.shown()))
	}
	args := func(options ...string) []string { return sshArgs(c.own.name, slices.Concat(target, options)...) }

	// The ControlPath of inferred settings may lead to another machine.
	if !hasOwnIdentity {
		if n, err := useMaster(c, ownMasterSocket(ctx, args("-T", "-G"))); err == nil {
			return n, nil
		}
	}

	if c.own.jump != "" { // share the login to the jump host
		options, leave, err := proxyJumpOptions(ctx, c, "[%h]:%p")
		if err != nil {
			return nil, err
		}
		defer leave()
		target = append(target, "-o", "ProxyCommand=ssh "+quoteAll(options))
	}

	dir, err := startMaster(ctx, c, args)
	if errors.As(err, new(refusal)) {
		return nil, Errorf(c.Name, "ssh %s: %w", c.own.name, err)
	}
	if err != nil {
		return nil, c.unreachable("ssh %s: %w", c.own.name, err)
	}
	defer func() { _ = os.RemoveAll(dir) }() // the master exits when this connection ends
	n, err := useMaster(c, masterSocket(dir))
	if err != nil {
		return nil, c.unreachable("use the connection of ssh %s: %w", c.own.name, err)
	}
	return n, nil
}

// ownMasterSocket returns the ControlPath in the user's configuration, or "".
func ownMasterSocket(ctx context.Context, args []string) string {
	ctx, cancel := limits.With(ctx, limits.SSHConfig)
	defer cancel()

	output, _ := exec.CommandContext(ctx, "ssh", args...).Output() // a new master reports what is wrong
	_, rest, _ := strings.Cut(string(output), "\ncontrolpath ")
	path, _, _ := strings.Cut(rest, "\n")
	return path
}

// useMaster connects to the socket of a master.
func useMaster(c Config, socket string) (*conn, error) {
	raw, err := net.Dial("unix", socket)
	if err != nil {
		return nil, err
	}

	w := newWire(raw)
	silent := time.AfterFunc(limits.Stretch(c.DialTimeout), func() { _ = w.Close() })
	defer silent.Stop()
	sc, chans, reqs, err := ssh.NewControlClientConn(w)
	if err != nil {
		return nil, errors.Join(err, w.Close())
	}

	// A master passes on no global request, but the refusal to open a channel is a response too.
	n := newConn(c, w, ssh.NewClient(sc, chans, reqs))
	go n.keepAlive(func() { _, _, _ = n.client.OpenChannel("keepalive@quorate.dev", nil) })
	return n, nil
}
