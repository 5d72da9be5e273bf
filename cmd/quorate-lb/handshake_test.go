package main

import (
	"crypto/tls"
	"errors"
	"net"
	"syscall"
	"testing"
	"time"

	"quorate.dev/quorate/internal/util/testenv"
)

// A client sends a key share only for its first curve, so that one decides what a health check costs.
func TestChecksOfferX25519First(t *testing.T) {
	backend := testenv.Must(net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}))
	defer backend.Close()
	testenv.Must(0, backend.SetDeadline(time.Now().Add(30*time.Second)))

	p := start(t)
	p.file.Ways[0].Backends[0].Address = backend.Addr().String()
	p.write()
	testenv.Must(0, p.cmd.Process.Signal(syscall.SIGHUP))

	var offered []tls.CurveID
	server := tls.Server(testenv.Must(backend.Accept()), &tls.Config{
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			offered = hello.SupportedCurves
			return nil, errors.New("the first message is enough")
		},
	})
	defer server.Close()
	if err := server.Handshake(); len(offered) == 0 || offered[0] != tls.X25519 {
		t.Errorf("the check offers %v (%v)", offered, err)
	}
}
