package witness_test

import (
	"context"
	"net"
	"os/exec"
	"testing"
	"time"

	"quorate.dev/quorate/internal/lb/witness"
	"quorate.dev/quorate/internal/util/testenv"
)

const beat = 100 * time.Millisecond

// host serves reports on a port, until stop.
type host struct {
	t        *testing.T
	address  string
	hub      *witness.Hub
	listener net.Listener
	done     chan struct{}
	conns    chan net.Conn
}

func (h *host) start() {
	h.t.Helper()
	l, err := net.Listen("tcp", h.address)
	if err != nil {
		h.t.Fatal(err)
	}
	h.listener, h.address, h.done, h.conns = l, l.Addr().String(), make(chan struct{}), make(chan net.Conn, 100)
	go func(done chan struct{}) {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			h.conns <- c
			go func() {
				defer c.Close()
				b := make([]byte, 100)
				n, _ := c.Read(b)
				if beat, ok := witness.Asked(b[:n]); ok {
					h.hub.Tell(beat, done, func(b []byte) error { _, err := c.Write(b); return err })
				}
			}()
		}
	}(h.done)
}

// killed stops it without notice.
func (h *host) killed() {
	h.listener.Close()
	for len(h.conns) > 0 {
		c := (<-h.conns).(*net.TCPConn)
		_ = c.SetLinger(0)
		c.Close()
	}
}

func ask(t *testing.T, address string) func(witness.State) {
	heard := make(chan witness.State, 100)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		witness.Ask(ctx, address, beat, func(s witness.State) { heard <- s })
		close(done)
	}()
	t.Cleanup(func() { cancel(); <-done })
	return func(want witness.State) {
		t.Helper()
		select {
		case s := <-heard:
			if s != want {
				t.Fatalf("heard %q, want %q", s, want)
			}
		case <-time.After(time.Minute):
			t.Fatalf("heard nothing, want %q", want)
		}
	}
}

func TestTells(t *testing.T) {
	h := &host{t: t, address: "127.0.0.1:0", hub: witness.New()}
	h.hub.Set(witness.Connected)
	h.start()
	hears := ask(t, h.address)
	hears(witness.Connected)
	h.hub.Set(witness.CutOff)
	hears(witness.CutOff)
	h.hub.Set(witness.Connected)
	hears(witness.Connected)
	h.killed()
	hears(witness.Lost)
	h.start()
	hears(witness.Connected)
	// It shuts down gracefully, and another process takes its place.
	h.listener.Close()
	close(h.done)
	hears(witness.None)
	h.start()
	hears(witness.Connected)
	h.killed()
	hears(witness.Lost)
}

// If no peer responds, the state is unknown, which is not a fault.
func TestNoWitness(t *testing.T) {
	l := testenv.Listen(t)
	reports := make(chan witness.State, 1)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		witness.Ask(ctx, l.Addr().String(), beat, func(s witness.State) { reports <- s })
		close(done)
	}()
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	_, _ = c.Write([]byte("\x15\x03\x01\x00\x02\x02\x32")) // a TLS alert
	if _, err := c.Read(make([]byte, 1000)); err != nil {
		t.Error(err)
	}
	if n, err := c.Read(make([]byte, 1)); err == nil {
		t.Errorf("it sent %d bytes more", n)
	}
	cancel()
	<-done
	if len(reports) > 0 {
		t.Errorf("it was reported %q", <-reports)
	}
}

// Another process has taken the port, or the balancer there is full. Neither its earlier reports nor their absence are evidence
// any more.
func TestWitnessReplaced(t *testing.T) {
	l := testenv.Listen(t)
	go func() {
		for first := true; ; first = false {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = c.Read(make([]byte, 100))
			if first {
				_, _ = c.Write([]byte{byte(witness.Connected)})
			}
			c.Close()
		}
	}()
	hears := ask(t, l.Addr().String())
	hears(witness.Connected)
	hears(witness.None)
}

// A pause of this process that exceeds the timeout does not count against the peer.
func TestSubscriberIsPaused(t *testing.T) {
	l := testenv.Listen(t)
	hears := ask(t, l.Addr().String())
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	say := func(s witness.State) {
		if _, err := c.Write([]byte{byte(s)}); err != nil {
			t.Fatal(err)
		}
	}
	say(witness.Connected)
	hears(witness.Connected)
	stop := exec.Command("sh", "-c", "kill -STOP $PPID; sleep 3; kill -CONT $PPID")
	testenv.Run(t, stop)
	time.Sleep(beat)
	say(witness.CutOff)
	hears(witness.CutOff)
}

// A process that aborts sends no report, although it also stops accepting.
func TestAbortSendsNoReport(t *testing.T) {
	for range 100 {
		hub, done := witness.New(), make(chan struct{})
		hub.Set(witness.Connected)
		var said []byte
		hub.Tell(time.Minute, done, func(b []byte) error {
			said = append(said, b...)
			if len(said) == 1 {
				hub.Set(witness.Lost)
				hub.Set(witness.Connected) // from a last check of etcd
				close(done)
			}
			return nil
		})
		if string(said) != "+" {
			t.Fatalf("it said %q", said)
		}
	}
}

func TestAsked(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"quorate-lb witness 1 250ms\n": 250 * time.Millisecond,
		"quorate-lb witness 1 1ns\n":   100 * time.Millisecond,
		"quorate-lb witness 1 900h\n":  10 * time.Second,
		"quorate-lb witness 1 x\n":     0,
		"quorate-lb witness 2 1s\n":    0,
		"GET / HTTP/1.1\r\n":           0,
		"":                             0,
	} {
		if got, ok := witness.Asked([]byte(text)); ok != (want > 0) || ok && got != want {
			t.Errorf("%q: %v, %v", text, got, ok)
		}
	}
}
