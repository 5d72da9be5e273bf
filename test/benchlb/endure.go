package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	wanted   = 20000 // idle connections
	spare    = 5000  // descriptors reserved for all other connections
	loris    = 400
	silent   = 1500
	storming = 20 * time.Second
)

// endure holds up to 20,000 idle connections, as the descriptor limit allows, and adds hostile clients. It fails if normal clients
// are affected or anything leaks.
func (b *bed) endure() error {
	t := b.targets[0]
	var r syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &r); err != nil {
		return err
	}
	n := min(wanted, (int(min(r.Cur, 1<<20))-spare)/2)
	if n < wanted {
		fmt.Fprintf(os.Stderr, "%d descriptors suffice for %d idle connections, two each, and not for %d\n", r.Cur, n, wanted)
	}
	time.Sleep(time.Second)
	memoryBefore, descriptorsBefore := memory(t.pid), descriptors(t.pid)
	idle, err := b.hold(t.address, n)
	defer func() {
		for _, c := range idle {
			c.Close()
		}
	}()
	if err != nil {
		return fmt.Errorf("after %d idle connections: %w", len(idle), err)
	}
	time.Sleep(3 * time.Second)
	held := memory(t.pid)
	fmt.Printf("%d idle connections: %.1f MiB, before %.1f; %.2f KiB each\n", n, held/(1<<20), memoryBefore/(1<<20),
		(held-memoryBefore)/1024/float64(n))

	asked, longest, err := b.storm(t.address)
	if err != nil {
		return err
	}
	worst := memory(t.pid)
	fmt.Printf("storms for %v: %d new TLS connections of others, none failed, the longest took %v; %.1f MiB\n", storming, asked,
		longest.Round(time.Millisecond), worst/(1<<20))
	for _, c := range idle {
		_ = c.SetReadDeadline(time.Now().Add(time.Millisecond))
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			return fmt.Errorf("an idle connection ended: %w", err)
		}
		c.Close()
	}
	idle = nil
	return afterwards(t, descriptorsBefore)
}

// afterwards checks for leaks. Clients that send nothing are dropped after 10 s, and half-closed ones after 30 s.
func afterwards(t target, before int) error {
	var left int
	for range 60 {
		if left = descriptors(t.pid); left <= before+moreDescriptors {
			break
		}
		time.Sleep(time.Second)
	}
	fmt.Printf("afterwards: %d descriptors, before %d; %.1f MiB\n", left, before, memory(t.pid)/(1<<20))
	if left > before+moreDescriptors {
		return errors.New("descriptors were left behind")
	}
	return nil
}

// hold opens n connections, and echoes a byte on each.
func (b *bed) hold(address string, n int) (all []net.Conn, err error) {
	var mu sync.Mutex
	err = parallel(8, times(n), func(int) error {
		c, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		mu.Lock()
		all = append(all, c)
		mu.Unlock()
		_ = c.SetDeadline(time.Now().Add(time.Minute))
		defer c.SetDeadline(time.Time{})
		return echo(c)
	})
	return all, err
}

// storm runs hostile clients, and sends normal requests meanwhile.
func (b *bed) storm(address string) (asked int, longest time.Duration, err error) {
	s := &storm{address: address}
	s.begin()
	defer s.running.Wait()
	defer s.over.Store(true)
	for end := time.Now().Add(storming); time.Now().Before(end); asked++ {
		begun := time.Now()
		c, err := b.dial(address)
		if err != nil {
			return asked, longest, fmt.Errorf("another client noticed: %w", err)
		}
		c.NetConn().Close()
		longest = max(longest, time.Since(begun))
	}
	return asked, longest, nil
}

// storm is a set of hostile clients.
type storm struct {
	address string
	over    atomic.Bool
	running sync.WaitGroup
}

func (s *storm) begin() {
	s.clients(loris, func(c *net.TCPConn) { // a ClientHello of 16 KiB, a byte at a time
		for _, x := range append([]byte{0x16, 3, 1, 0x3f, 0xff, 1, 0, 0x3f, 0xfb}, make([]byte, 1<<14)...) {
			if _, err := c.Write([]byte{x}); err != nil || s.over.Load() {
				return
			}
			time.Sleep(200 * time.Millisecond)
		}
	})
	s.clients(silent, func(c *net.TCPConn) { // more than are allowed to wait for a ClientHello
		s.rest(c)
		time.Sleep(2 * time.Second)
	})
	s.clients(4, func(c *net.TCPConn) { // immediate resets, 1,000 per second
		_ = c.SetLinger(0)
		time.Sleep(4 * time.Millisecond)
	})
	s.clients(4, func(c *net.TCPConn) { // resets within a ClientHello, 200 per second
		_ = c.SetLinger(0)
		_, _ = c.Write([]byte{0x16, 3, 1})
		time.Sleep(20 * time.Millisecond)
	})
	s.clients(50, func(c *net.TCPConn) { // half closed, and never read
		_, _ = c.Write([]byte{'E'})
		_ = c.CloseWrite()
		s.rest(c)
	})
	s.clients(8, func(c *net.TCPConn) { // a ClientHello over 16 KiB
		_, _ = c.Write(append([]byte{0x16, 3, 1, 0x40, 0, 1, 2, 0, 0}, make([]byte, 1<<14)...))
		_ = c.SetReadDeadline(time.Now().Add(time.Second))
		_, _ = c.Read(make([]byte, 1))
	})
}

// clients starts clients that reconnect until the storm is over.
func (s *storm) clients(n int, f func(*net.TCPConn)) {
	for range n {
		s.running.Go(func() {
			for !s.over.Load() {
				c, err := net.Dial("tcp", s.address)
				if err != nil {
					time.Sleep(10 * time.Millisecond)
					continue
				}
				f(c.(*net.TCPConn))
				c.Close()
			}
		})
	}
}

// rest returns when the connection is closed or the storm is over.
func (s *storm) rest(c *net.TCPConn) {
	for !s.over.Load() {
		_ = c.SetReadDeadline(time.Now().Add(time.Second))
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			return
		}
	}
}
