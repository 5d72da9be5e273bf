package lab

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"
	"golang.org/x/sys/unix"

	"quorate.dev/quorate/internal/util/wait"
)

// Open returns the named lab, which must be up.
func Open(name string) (*Lab, error) {
	if err := cmp.Or(checkName(name), checkRoot()); err != nil {
		return nil, err
	}
	l, err := readLab(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no lab %s; next: quorate lab list, or quorate lab up %s", name, name)
	}
	if err != nil {
		return nil, err
	}
	if l.Phase != phaseUp {
		return nil, fmt.Errorf("lab %s is %s; if no other command is using it, run: quorate lab down %s", name, l.Phase, name)
	}
	return l, nil
}

// List returns all labs in any phase, sorted by name.
func List() ([]*Lab, error) {
	if err := checkRoot(); err != nil {
		return nil, err
	}
	labs, _, err := readLabs()
	return labs, err
}

// Running reports whether a host is powered on.
func (l *Lab) Running(host string) bool {
	_, alive := l.process(host)
	return alive
}

// Status returns the status of all hosts, without logging in to them.
func (l *Lab) Status(ctx context.Context) ([]Status, error) {
	cut, err := l.cuts(ctx)
	if err != nil {
		return nil, err
	}
	var all []Status
	for _, h := range l.Hosts {
		off := cut[linkName(l.Subnet, h.Name)]
		all = append(all, Status{h, l.Running(h.Name), off.all, off.ports})
	}
	return all, nil
}

// powerOffLimit is how long a container's clean shutdown may take before it is killed.
const powerOffLimit = 45 * time.Second

// PowerOff shuts a host down cleanly or, if hard is set, as if its power were cut. It is not an error if the host is already off.
func (l *Lab) PowerOff(ctx context.Context, host string, hard bool) error {
	h, held, err := l.holdHost(ctx, host)
	if err != nil {
		return err
	}
	defer held.release()
	if p, alive := l.process(host); alive && !hard {
		limit := powerOffLimit
		if h.Machine {
			limit = machineLimit
			if err := l.order(host, "system_powerdown"); err != nil {
				return err
			}
		} else if nspawn, _, err := p.container(); err == nil {
			unix.Kill(nspawn, unix.SIGTERM) // it forwards SIGRTMIN+3 to the host's init
		}
		for end := time.Now().Add(limit); p.alive() && time.Now().Before(end); {
			if !wait.Sleep(ctx, 20*time.Millisecond) {
				return fmt.Errorf("%s: wait for power-off: %w", host, ctx.Err())
			}
		}
	}
	l.kill(host)
	if err := l.sweep(ctx, h); err != nil {
		return fmt.Errorf("%s: power off: %w", host, err)
	}
	return nil
}

// PowerOn boots a host and waits until root can log in, unless SSH to it is cut off. It is not an error if the host is already running.
func (l *Lab) PowerOn(ctx context.Context, host string) error {
	h, held, err := l.holdHost(ctx, host)
	if err != nil {
		return err
	}
	defer held.release()
	if l.Running(host) {
		return nil
	}
	if err := l.boot(ctx, h); err != nil {
		return fmt.Errorf("%s: power on: %w", host, err)
	}
	cut, err := l.cuts(ctx)
	if err != nil {
		return err
	}
	if off := cut[linkName(l.Subnet, host)]; off.all || slices.Contains(off.ports, 22) {
		return nil
	}
	config, err := l.sshConfig()
	if err != nil {
		return fmt.Errorf("%s: power on: %w", host, err)
	}
	return l.awaitSSH(ctx, h, config)
}

// signer returns root's SSH key for all hosts.
func (l *Lab) signer() (ssh.Signer, error) {
	key, err := os.ReadFile(l.ownFile("key"))
	if err != nil {
		return nil, err
	}
	return ssh.ParsePrivateKey(key)
}

func (l *Lab) sshConfig() (*ssh.ClientConfig, error) {
	signer, err := l.signer()
	if err != nil {
		return nil, err
	}
	known, err := knownhosts.New(l.ownFile("known_hosts"))
	if err != nil {
		return nil, err
	}
	return rootLogin(signer, known), nil
}

func rootLogin(signer ssh.Signer, known ssh.HostKeyCallback) *ssh.ClientConfig {
	return &ssh.ClientConfig{
		User: "root", Auth: []ssh.AuthMethod{ssh.PublicKeys(signer)}, HostKeyCallback: known,
		HostKeyAlgorithms: []string{ssh.KeyAlgoED25519}, Timeout: bootLimit,
	}
}

// holdHost looks up a host, and takes its lock and the lab's shared lock.
func (l *Lab) holdHost(ctx context.Context, host string) (Host, *hold, error) {
	h, err := l.hostAsRoot(host)
	if err != nil {
		return Host{}, nil, err
	}
	lab, err := labLock(ctx, l.Name, unix.LOCK_SH)
	if err != nil {
		return Host{}, nil, fmt.Errorf("lab %s: %w", l.Name, err)
	}
	if now, err := readLab(l.Name); err != nil || !now.Created.Equal(l.Created) || now.Phase != phaseUp {
		lab.release()
		return Host{}, nil, fmt.Errorf("lab %s is no longer up; next: quorate lab up %s", l.Name, l.Name)
	}
	own, err := lockFile(ctx, filepath.Join(l.hostDir(host), "lock"), unix.LOCK_EX)
	if err != nil {
		lab.release()
		return Host{}, nil, fmt.Errorf("%s: %w", host, err)
	}
	return h, &hold{lab, own}, nil
}

// hold is a lab's shared lock together with the lock of one of its hosts.
type hold struct{ lab, host *lock }

func (h *hold) release() {
	h.host.release()
	h.lab.release()
}

// kill stops a host as a power cut would. Killing a container's init kills all its processes; a container that is still starting is left
// to sweep.
func (l *Lab) kill(host string) {
	p, alive := l.process(host)
	if !alive {
		return
	}
	nspawn, init, err := p.container()
	p.signal(unix.SIGKILL) // first, or rebootLoop could restart the container
	if err == nil {
		unix.Kill(init, unix.SIGKILL)
		unix.Kill(nspawn, unix.SIGKILL)
	}
}

// sweep removes what a host's last run left behind: processes, cgroups, mounts, and its link, with which nspawn would refuse to boot.
func (l *Lab) sweep(ctx context.Context, h Host) error {
	groups := hostCgroups(cgroupName(l.Subnet, h.Name))
	thaw(groups)
	if p, alive := l.process(h.Name); alive && !waitUntil(10*time.Second, func() bool { return !p.alive() }) {
		return fmt.Errorf("process %d does not exit", p.PID)
	}
	if err := killCgroups(groups); err != nil {
		return err
	}
	if err := deleteLink(ctx, linkName(l.Subnet, h.Name)); err != nil {
		return err
	}
	if err := sweepNspawn(machineName(l.Subnet, h.Name)); err != nil {
		return err
	}
	if err := os.Remove(l.processFile(h.Name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return unmountBelow(l.hostDir(h.Name))
}

// sweepNspawn removes systemd-nspawn's runtime state for a container.
func sweepNspawn(machine string) error {
	for _, kind := range []string{"propagate", "unix-export"} {
		dir := filepath.Join("/run/systemd/nspawn", kind, machine)
		if err := unmountBelow(dir); err != nil {
			return err
		}
		os.Remove(dir)
	}
	return nil
}
