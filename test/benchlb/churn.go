package main

import (
	"fmt"
	"io"
	"net"
	"os"
	"sync/atomic"
	"time"
)

const (
	// warm is the number of connections that warm up pools and the heap before growth is measured.
	warm = 100000
	// The growth that is allowed after the warm-up.
	moreMemory      = 6 << 20
	moreDescriptors = 40
)

// churn opens connections through quorate-lb and echoes one byte on each. It resets half of them, and closes the others
// gracefully.
func churn(o options, t target) error {
	begun := time.Now()
	var all atomic.Int64
	run := func(n int) error {
		return parallel(16, times(n), func(int) error { return once(t.address, all.Add(1)%2 == 0) })
	}
	look := func() (float64, int) {
		time.Sleep(3 * time.Second) // let it release the closed connections
		m, d := memory(t.pid), descriptors(t.pid)
		fmt.Fprintf(os.Stderr, "%8d connections, %6.0f s: %.1f MiB, %d descriptors\n", all.Load(), time.Since(begun).Seconds(), m/(1<<20), d)
		return m, d
	}
	look()
	if err := run(min(warm, o.churn)); err != nil {
		return err
	}
	memoryThen, descriptorsThen := look()
	for all.Load() < int64(o.churn) {
		if err := run(min(200000, o.churn-int(all.Load()))); err != nil {
			return err
		}
		look()
	}
	m, d := look()
	switch {
	case m > memoryThen+moreMemory:
		return fmt.Errorf("memory grew from %.1f to %.1f MiB", memoryThen/(1<<20), m/(1<<20))
	case d > descriptorsThen+moreDescriptors:
		return fmt.Errorf("descriptors grew from %d to %d", descriptorsThen, d)
	}
	fmt.Printf("%d connections in %.0f s, %.1f → %.1f MiB, %d → %d descriptors\n",
		all.Load(), time.Since(begun).Seconds(), memoryThen/(1<<20), m/(1<<20), descriptorsThen, d)
	return nil
}

func once(address string, reset bool) error {
	c, err := net.Dial("tcp", address)
	if err != nil {
		return err
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	if reset {
		_ = c.(*net.TCPConn).SetLinger(0)
	}
	return echo(c)
}

// echo sends a byte through a connection, and reads it back.
func echo(c net.Conn) error {
	if _, err := c.Write([]byte{'E'}); err != nil {
		return err
	}
	_, err := io.ReadFull(c, make([]byte, 1))
	return err
}
