//go:build lab

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"quorate.dev/quorate/internal/util/testenv"
)

// The link between a laptop and its bastion. Like a home router, it queues much more than it should.
const (
	linkRoundTrip  = 100 * time.Millisecond
	linkRate       = 10e6 / 8 // bytes per second in each direction
	linkQueue      = time.Second
	laptopAddress  = "192.0.2.2"
	bastionAddress = "192.0.2.1"
)

// slowLink carries IP packets between a network namespace of its own and a lab host. All connections share it.
type slowLink struct {
	namespace string
	down      atomic.Bool  // it drops everything
	sent      atomic.Int64 // bytes from the laptop
}

// connectSlowly links a new network namespace to a host. Through that it also reaches the lab's gateway, but no other host.
func (c *cluster) connectSlowly(t *testing.T, bastion string) *slowLink {
	l := &slowLink{namespace: c.Name + "-laptop"}
	sh(t, ".", `ip netns delete "$0" 2>/dev/null || true; ip netns add "$0"`, l.namespace)
	t.Cleanup(func() { testenv.Check(t, exec.Command("ip", "netns", "delete", l.namespace).Run()) })

	near, far := openTUN(t, c.Name+"-near"), openTUN(t, c.Name+"-far")
	sh(t, ".", `set -e; ip link set "$1-near" netns "$0"; ip link set "$1-far" netns "$2"
ip -n "$0" address add `+laptopAddress+` peer `+bastionAddress+` dev "$1-near"
ip -n "$0" link set lo up; ip -n "$0" link set "$1-near" up; ip -n "$0" route add "$3" dev "$1-near"`,
		l.namespace, c.Name, c.processOn(t, bastion), c.Gateway().String())
	c.on(t, bastion, `set -e; ip address add `+bastionAddress+` peer `+laptopAddress+` dev "$1-far"; ip link set "$1-far" up
sysctl -q net.ipv4.ip_forward=1
nft 'add table ip laptop; add chain ip laptop out { type nat hook postrouting priority 100; }
add rule ip laptop out ip saddr `+laptopAddress+` masquerade'`, c.Name)

	go l.carry(near, far, &l.sent)
	go l.carry(far, near, new(atomic.Int64))
	return l
}

// processOn returns the ID of a process in a host's network namespace.
func (c *cluster) processOn(t *testing.T, host string) string {
	want := c.on(t, host, `readlink /proc/1/ns/net`)
	for _, link := range testenv.Must(filepath.Glob("/proc/[0-9]*/ns/net")) {
		if is, _ := os.Readlink(link); is == want {
			return filepath.Base(filepath.Dir(filepath.Dir(link)))
		}
	}
	t.Fatalf("%s has no process", host)
	return ""
}

// openTUN creates a network interface that lasts until the test ends.
func openTUN(t *testing.T, name string) *os.File {
	fd := testenv.Must(unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0))
	request := testenv.Must(unix.NewIfreq(name))
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		t.Fatal(fmt.Errorf("create %s: %w", name, err))
	}

	f := os.NewFile(uintptr(fd), name)
	t.Cleanup(func() { testenv.Check(t, f.Close()) })
	return f
}

// carry forwards packets in one direction until an interface is closed.
func (l *slowLink) carry(from, to *os.File, count *atomic.Int64) {
	type packet struct {
		data []byte
		due  time.Time
	}
	inFlight := make(chan packet, 1<<16)
	defer close(inFlight)
	go func() {
		for p := range inFlight {
			time.Sleep(time.Until(p.due))
			_, _ = to.Write(p.data) // it is lost, like any packet may be
		}
	}()

	var free time.Time // when the link will have sent all that it has accepted
	for {
		data := make([]byte, 1500)
		n, err := from.Read(data)
		if err != nil {
			return
		}
		now := time.Now()
		if l.down.Load() || free.Sub(now) > linkQueue {
			continue
		}

		if free.Before(now) {
			free = now
		}
		free = free.Add(time.Duration(float64(n) / linkRate * float64(time.Second)))
		count.Add(int64(n))
		inFlight <- packet{data[:n], free.Add(linkRoundTrip / 2)}
	}
}
