//go:build lab

package e2e

import (
	"errors"
	"fmt"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
)

// connection returns an SSH connection to a host of the cluster file, configured like quorate's own.
func connection(t *testing.T, file *spec.Cluster, h spec.Host) host.Host {
	ssh := file.HostSSH(h)
	c := host.New(host.Config{Name: h.Name, Address: h.Address, Port: ssh.Port, User: ssh.User, KeyFile: ssh.KeyFile,
		KnownHostsFile: ssh.KnownHostsFile})
	t.Cleanup(func() { _ = c.Close() }) // closing flushes nothing
	return c
}

// remoteCommand checks that a command run as a systemd unit survives the loss of the connection, and that the next command with the same
// unit name waits for it.
func remoteCommand(t *testing.T, c *cluster) {
	file := c.load(t)
	at := file.Spec.Hosts[0]
	h := connection(t, file, at)
	const note = `echo "$1" >>/run/e2e-log; [ "$1" = second ] || until [ -e /run/e2e-go ]; do sleep 0.1; done; echo "$1 ended" >>/run/e2e-log`
	cmd := func(name string) host.Cmd {
		return host.Cmd{Args: []string{"sh", "-c", note, "sh", name}, Unit: "e2e"}
	}
	start := func(name string) <-chan error {
		done := make(chan error, 1)
		go func() {
			_, err := h.Run(t.Context(), cmd(name))
			done <- err
		}()
		return done
	}
	log := func(want string) {
		t.Helper()
		eventually(t, "the log is as it must be", func() error {
			if got, _ := c.try(t.Context(), at.Name, `cat /run/e2e-log`); got != want {
				return fmt.Errorf("it is %q, not %q", got, want)
			}
			return nil
		})
	}
	first := start("first")
	log("first")
	if err := c.Cut(t.Context(), at.Name); err != nil {
		t.Fatal(err)
	}
	if err := <-first; !errors.Is(err, host.ErrUnreachable) {
		t.Errorf("with the host cut off: %v", err)
	}
	if got := c.on(t, at.Name, `systemctl is-active quorate-e2e.service`); got != "active" {
		t.Fatalf("the unit is %s: it died with the connection", got)
	}
	c.heal(t, at.Name)
	second := start("second")
	c.awaitOutput(t, "the second command has come to the host", "2", at.Name, `ls -d /run/quorate/quorate-e2e/run.* | wc -l`)
	log("first")
	c.on(t, at.Name, `touch /run/e2e-go`)
	if err := <-second; err != nil {
		t.Error(err)
	}
	log("first\nfirst ended\nsecond\nsecond ended")
}
