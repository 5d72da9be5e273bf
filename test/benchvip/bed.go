package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/lb/lbtest"
	"quorate.dev/quorate/internal/lb/viptest"
)

// bed is three hosts: the active router, the backup, and a client.
type bed struct {
	*viptest.Net
	dir   string
	certs *lbtest.Certificates
	nice  string // of its processes; "" is the highest priority
	end   []func()
}

func newBed() (*bed, error) {
	dir, err := os.MkdirTemp("", "benchvip")
	if err != nil {
		return nil, err
	}
	b := &bed{dir: dir, end: []func(){func() { os.RemoveAll(dir) }}}
	if b.certs, err = lbtest.NewCertificates(dir); err == nil {
		b.Net, err = viptest.New(3)
	}
	if err != nil {
		b.close()
		return nil, err
	}
	b.end = append(b.end, func() { b.Net.Close() })
	return b, nil
}

func (b *bed) close() {
	for _, end := range slices.Backward(b.end) {
		end()
	}
}

// process is a router on a host.
type process struct {
	cmd   *exec.Cmd
	log   bytes.Buffer
	hung  []int
	ended bool
}

func (b *bed) run(cmd *exec.Cmd) (*process, error) {
	p := &process{cmd: cmd}
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &p.log, &p.log, time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // like separate services
	if b.nice != "" {
		cmd.Args[2] = b.nice // viptest.Net.Command
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	b.end = append(b.end, func() { p.kill() })
	return p, nil
}

// hang stops the process that runs VRRP: quorate-lb but not its watchdog, or all of Keepalived's processes, because a child runs
// VRRP.
func (p *process) hang() error {
	p.hung = []int{p.cmd.Process.Pid}
	if filepath.Base(p.cmd.Args[len(p.cmd.Args)-1]) != "lb.yaml" {
		p.hung = []int{-p.cmd.Process.Pid}
	}
	return syscall.Kill(p.hung[0], syscall.SIGSTOP)
}

// silence stops a host's kernel from replying to pings, which would hide that its load balancer is hung.
func (b *bed) silence(host int) error {
	return b.In(host, func() error { return os.WriteFile("/proc/sys/net/ipv4/icmp_echo_ignore_all", []byte("1"), 0o644) })
}

// stop requests a graceful stop, as a service manager does, without waiting.
func (p *process) stop() error { return p.cmd.Process.Signal(syscall.SIGTERM) }

func (p *process) kill() {
	if p.ended {
		return
	}
	p.ended = true
	_ = syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL)
	_ = p.cmd.Wait()
}

func (b *bed) vip(host int, advert time.Duration) config.VIP {
	return config.VIP{
		Interface: viptest.Interface, VRID: 51, Addresses: []string{viptest.VIP4}, Priority: backupPriority + 100*(1-host), Preempt: true,
		Advert: config.Duration(advert), Source: b.Address(host).String(), Peers: []string{b.Address(1 - host).String()},
	}
}

func (b *bed) keepalived(host int, advert time.Duration) (*process, error) {
	cmd, err := b.Keepalived(host, b.vip(host, advert), b.dir)
	if err != nil {
		return nil, err
	}
	return b.run(cmd)
}

// quorate starts quorate-lb in front of a server on the same host, as on a control plane node.
func (b *bed) quorate(program string, host int, advert time.Duration) (*process, error) {
	var server *lbtest.Server
	if err := b.In(host, func() (err error) {
		server, err = lbtest.NewServer("cp", b.certs, nil)
		return err
	}); err != nil {
		return nil, err
	}
	b.end = append(b.end, server.Stop)
	f := config.File{Admin: config.Admin{Listen: "off"}, VIPs: []config.VIP{b.vip(host, advert)}, Ways: []config.Way{{
		Name: "api", Listen: []string{":8443"}, Check: config.Check{Kind: config.KindReadyz, CA: b.certs.CA},
		Backends: []config.Backend{{Name: "cp", Address: server.Address}},
	}}}.WithDefaults()
	text, err := f.Marshal()
	if err != nil {
		return nil, err
	}
	dir := filepath.Join(b.dir, fmt.Sprint("host", host))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	path := filepath.Join(dir, "lb.yaml")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		return nil, err
	}
	return b.run(b.Command(host, program, "-leaving", path+".leaving", "-config", path))
}

// pair starts a contender on the hosts 0 and 1.
func (b *bed) pair(c contender) (pair [2]*process, err error) {
	if pair[0], err = c.program(b, 0); err == nil {
		pair[1], err = c.program(b, 1)
	}
	return pair, err
}

// settled reports whether only the first host has the address.
func (b *bed) settled() bool { return b.Has(0, viptest.VIP4) && !b.Has(1, viptest.VIP4) }

// soon waits up to 15 seconds for a condition.
func soon(so func() bool) bool {
	for range 1500 {
		if so() {
			return true
		}
		time.Sleep(10 * time.Millisecond)
	}
	return false
}

// once injects a fault and returns the time from then until a ping succeeds again.
func once(c contender, f fault) (time.Duration, error) {
	b, err := newBed()
	if err != nil {
		return 0, err
	}
	defer b.close()
	pair, err := b.pair(c)
	if err != nil {
		return 0, err
	}
	p, err := b.Ping(2, viptest.VIP4, 2*time.Millisecond)
	if err != nil {
		return 0, err
	}
	defer p.Close()
	said := func() string { return fmt.Sprintf("\nhost 0: %s\nhost 1: %s", &pair[0].log, &pair[1].log) }
	if !soon(func() bool { return b.settled() && p.Answered() }) {
		return 0, errors.New("the pair does not settle" + said())
	}
	time.Sleep(1200 * time.Millisecond) // Linux ignores updates to an ARP entry that is less than a second old
	at := time.Now()
	if err := f.make(b, pair[0]); err != nil {
		return 0, err
	}
	took := outage(p, at)
	if f.undo != nil {
		return took, f.undo(b, pair[0])
	}
	return took, nil
}

// outage returns the longest time without a reply after the fault. If no ping was lost, because the old host still replies, that
// is the time between two replies.
func outage(p *viptest.Pinger, at time.Time) time.Duration {
	for end := time.Now().Add(most); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		// It is over after a second of replies following the longest gap.
		if gap, over := p.Longest(at); over > time.Second && time.Since(at) > 1500*time.Millisecond && (gap > 20*time.Millisecond ||
			time.Since(at) > 5*time.Second) {
			return gap
		}
	}
	return most
}
