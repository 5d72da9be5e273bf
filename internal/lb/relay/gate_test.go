package relay

import (
	"crypto/sha256"
	"errors"
	"io"
	"os"
	"testing"
	"time"
)

func gatedLink(t *testing.T, g *Gate) *link {
	l := unjoined(t)
	l.pair.Gate = g
	l.run()
	return l
}

func TestGateHoldsRequestsButNotResponses(t *testing.T) {
	var g Gate
	l, got := gatedLink(t, &g), make([]byte, 1)
	g.Close(time.Hour)
	sent := make(chan [32]byte, 1)
	go func() { sent <- send(t, l.client, 1, 4<<20, 64<<10) }() // more than one turn
	if _, err := l.server.Write([]byte("r")); err != nil {
		t.Fatal(err)
	}
	if _, err := l.client.Read(got); err != nil || got[0] != 'r' {
		t.Fatalf("the response: %q, %v", got, err)
	}
	_ = l.server.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
	if n, err := l.server.Read(got); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("%d bytes passed the closed gate: %v", n, err)
	}
	_ = l.server.SetReadDeadline(time.Now().Add(time.Minute))
	g.Open()
	all, err := io.ReadAll(l.server)
	if err != nil || sha256.Sum256(all) != <-sent {
		t.Errorf("after the pause, %d bytes arrived, which are not those that were sent: %v", len(all), err)
	}
}

func TestGateOpensByItself(t *testing.T) {
	var g Gate
	l := gatedLink(t, &g)
	g.Close(50 * time.Millisecond)
	g.Close(time.Hour)
	sent := send(t, l.client, 1, 100, 100)
	if all, err := io.ReadAll(l.server); err != nil || sha256.Sum256(all) != sent {
		t.Errorf("%d bytes arrived: %v", len(all), err)
	}
}

// No data may be left waiting, whenever the gate opens.
func TestGateLosesNothing(t *testing.T) {
	var g Gate
	l, sent := gatedLink(t, &g), make(chan [32]byte, 1)
	go func() {
		for {
			select {
			case <-l.done:
				return
			case <-t.Context().Done():
				return
			default:
				g.Close(time.Hour)
				time.Sleep(100 * time.Microsecond)
				g.Open()
				time.Sleep(100 * time.Microsecond)
			}
		}
	}()
	go func() { sent <- send(t, l.client, 2, 4<<20, 2<<10) }()
	if all, err := io.ReadAll(l.server); err != nil || sha256.Sum256(all) != <-sent {
		t.Errorf("%d bytes arrived: %v", len(all), err)
	}
}
