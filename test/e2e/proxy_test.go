//go:build lab

package e2e

import (
	"context"
	"io"
	"net"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// proxy forwards TCP connections to a server. Stopping it makes the server unavailable, without the time that a restart takes.
type proxy struct {
	address, server string
	stop            func() // refuses new connections, and closes the open ones
}

// startProxy runs a proxy until the test ends.
func startProxy(t *testing.T, address, server string) *proxy {
	p := &proxy{address: address, server: server}
	p.start(t)
	return p
}

func (p *proxy) start(t *testing.T) {
	t.Helper()
	listener, err := net.Listen("tcp", p.address)
	testenv.Check(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	p.stop = func() { listener.Close(); cancel() }
	t.Cleanup(p.stop)
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go p.forward(ctx, client)
		}
	}()
}

func (p *proxy) forward(ctx context.Context, client net.Conn) {
	defer client.Close()
	server, err := net.Dial("tcp", p.server)
	if err != nil {
		return
	}
	defer server.Close()
	ctx, ended := context.WithCancel(ctx)
	defer ended()
	go func() { _, _ = io.Copy(server, client); ended() }()
	go func() { _, _ = io.Copy(client, server); ended() }()
	<-ctx.Done()
}
