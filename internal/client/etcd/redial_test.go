package etcd

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

type refusing struct{ dials atomic.Int32 }

func (*refusing) Name() string { return "cp1" }

func (r *refusing) Dial(context.Context, string, string) (net.Conn, error) {
	r.dials.Add(1)
	return nil, errors.New("connection refused")
}

// After a long outage, a member is reachable again soon after it returns.
func TestRedialsSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h refusing
		c, err := Connect(t.Context(), &h, &tls.Config{MinVersion: tls.VersionTLS12}, "192.0.2.1:2379")
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := c.Members(t.Context()); err == nil {
			t.Fatal("it answers")
		}
		time.Sleep(5 * time.Minute)
		before := h.dials.Load()
		time.Sleep(5 * time.Second)
		if n := h.dials.Load() - before; n < 2 {
			t.Errorf("%d dials in 5 s", n)
		}
	})
}
