package lab

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"quorate.dev/quorate/internal/util/lists"
)

// Exec runs a command on a host as root. It enters a container with nsenter, and a VM over SSH from an address that is never blocked, so
// it also works on hosts that are cut off. If the command ran and failed, the error wraps *exec.ExitError.
func (l *Lab) Exec(ctx context.Context, host string, argv []string, stdin io.Reader, stdout, stderr io.Writer) error {
	h, err := l.hostAsRoot(host)
	if err != nil {
		return err
	}
	if len(argv) == 0 {
		return fmt.Errorf("%s: no command to run", host)
	}
	p, alive := l.process(host)
	if !alive {
		return fmt.Errorf("%s is powered off; next: quorate lab power-on %s/%s", host, l.Name, host)
	}
	clean := append([]string{
		"env", "-i", "-C", "/root", "HOME=/root", "USER=root", "LANG=C.UTF-8", "TERM=" + os.Getenv("TERM"),
		"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
	}, argv...)
	enter := []string{"ssh"}
	if h.Machine {
		enter = append(enter, l.sshArgs(h, "-b", l.backDoor().String(), "-o", "BatchMode=yes", "-o", "LogLevel=ERROR")...)
		clean = []string{shellWords(clean)}
	} else {
		_, init, err := p.container()
		if err != nil {
			return fmt.Errorf("%s: enter host: %w", host, err)
		}
		enter = []string{"nsenter", "--target", strconv.Itoa(init), "--mount", "--uts", "--ipc", "--net", "--pid", "--cgroup", "--"}
	}
	cmd := exec.CommandContext(ctx, enter[0], append(enter[1:], clean...)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, stdout, stderr
	cmd.WaitDelay = 5 * time.Second // background processes may hold its output open
	if err := runWithoutStopping(cmd); err != nil {
		if ctx.Err() != nil {
			err = ctx.Err()
		}
		return fmt.Errorf("%s: run %s: %w", host, argv[0], err)
	}
	return nil
}

// runWithoutStopping keeps nsenter running. It stops itself whenever its child is stopped, as all processes are at the end of a shutdown.
// It would then never reap that child, and the host could not finish its reboot.
func runWithoutStopping(cmd *exec.Cmd) error {
	if err := cmd.Start(); err != nil {
		return err
	}

	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }()
	for {
		select {
		case err := <-done:
			return err
		case <-time.After(time.Second):
			_ = cmd.Process.Signal(unix.SIGCONT) // it may just have exited
		}
	}
}

// SSH replaces this process with an interactive ssh session to a host. It returns only on failure.
func (l *Lab) SSH(host string, argv ...string) error {
	h, err := l.hostAsRoot(host)
	if err != nil {
		return err
	}
	path, err := exec.LookPath("ssh")
	if err != nil {
		return fmt.Errorf("%s: no ssh on this machine; next: apt-get install openssh-client", host)
	}
	args := append(append([]string{"ssh"}, l.sshArgs(h)...), argv...)
	return fmt.Errorf("%s: start ssh: %w", host, unix.Exec(path, args, os.Environ()))
}

// sshArgs returns the arguments with which ssh reaches and verifies a host.
func (l *Lab) sshArgs(h Host, more ...string) []string {
	return append(append([]string{
		"-F", "none", "-i", l.ownFile("key"), "-o", "IdentitiesOnly=yes", "-o", "ConnectTimeout=10",
		"-o", "UserKnownHostsFile=" + l.ownFile("known_hosts"), "-o", "GlobalKnownHostsFile=/dev/null",
	}, more...), "root@"+h.Address.String())
}

// shellWords quotes arguments for a shell.
func shellWords(argv []string) string {
	words := lists.Map(argv, func(w string) string { return "'" + strings.ReplaceAll(w, "'", `'\''`) + "'" })
	return strings.Join(words, " ")
}
