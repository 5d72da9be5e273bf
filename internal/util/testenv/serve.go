package testenv

import (
	"net"
	"testing"
	"time"
)

// Listen listens on an unused loopback port until the test ends.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	return listen(t, "tcp", "127.0.0.1:0")
}

// FreeAddress returns a loopback address on which nothing listens.
func FreeAddress(t testing.TB) *net.TCPAddr {
	t.Helper()
	l := Listen(t)
	defer l.Close()
	return l.Addr().(*net.TCPAddr)
}

// AwaitListener waits until a TCP address accepts connections.
func AwaitListener(t testing.TB, address string) {
	t.Helper()
	Until(t, time.Minute, "a server listens on "+address, func() bool {
		c, err := net.Dial("tcp", address)
		return err == nil && c.Close() == nil
	})
}

func listen(t testing.TB, network, address string) net.Listener {
	t.Helper()
	l, err := net.Listen(network, address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// Serve listens until the test ends. It handles each connection in its own goroutine, and then closes it.
func Serve(t testing.TB, network, address string, handle func(net.Conn)) net.Addr {
	t.Helper()
	l := listen(t, network, address)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				handle(c)
			}()
		}
	}()
	return l.Addr()
}
