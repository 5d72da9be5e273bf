//go:build lab

package e2e

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/traffic"
)

const (
	// mostGap is how long a standing connection may get no answer. nginx would
	// leave it without for as long as the fault lasts.
	mostGap = 10 * time.Second
	// askLimit is when a request has failed.
	askLimit = 20 * time.Second
)

// users ask through front doors, over new connections and over standing ones.
type users struct {
	cancel context.CancelFunc
	group  sync.WaitGroup
	all    []*user
}

// user is one client: either of one connection, or of a new one for each request.
type user struct {
	door   string
	series *traffic.Series
	client *traffic.Client // nil for new connections
	again  atomic.Bool     // reconnect before the next request
}

// users begins to ask through the doors of some hosts, over SSH.
func (c *cluster) users(t *testing.T, doors ...string) *users {
	t.Helper()
	return c.usersOf(t, c.door(), "api."+c.Name+".lab", doors...)
}

// usersOf asks an address as some hosts reach it; its certificate must be for
// that name.
func (c *cluster) usersOf(t *testing.T, address, serverName string, doors ...string) *users {
	t.Helper()
	const path = "/api/v1/namespaces/default"
	ctx, cancel := context.WithCancel(t.Context())
	u := &users{cancel: cancel}
	t.Cleanup(cancel)
	for _, name := range doors {
		cfg := c.via(t, name, address, serverName)
		cfg.Limit = askLimit
		for i := range 4 {
			one := &user{door: name, series: &traffic.Series{Every: 100 * time.Millisecond, Epoch: time.Now(), Serial: i > 0}}
			request := cfg.Get(path)
			if one.series.Serial {
				one.client = cfg.Open()
				t.Cleanup(one.client.Close)
				request = func(ctx context.Context) error {
					if one.again.Swap(false) {
						one.client.Close()
					}
					return one.client.Get(path)(ctx)
				}
			}
			u.all = append(u.all, one)
			u.group.Go(func() { one.series.Send(ctx, askLimit, request) })
		}
	}
	return u
}

// settle returns when a standing connection through each door leads to the API
// server of a host.
func (u *users) settle(t *testing.T, c *cluster, host string) {
	t.Helper()
	server := c.served(t, host, "6443")
	eventually(t, "standing connections through each door lead to "+host, func() error {
		away := map[string]*user{}
		there := map[string]bool{}
		for _, one := range u.all {
			if one.client != nil && server.Equal(one.client.Server()) {
				there[one.door] = true
			} else if one.client != nil {
				away[one.door] = one
			}
		}
		for door, one := range away {
			if !there[door] {
				one.again.Store(true)
				return fmt.Errorf("none through the door of %s", door)
			}
		}
		return nil
	})
}

// felt is what a user felt of a fault. What was under way at a server that is
// gone cannot be saved: it is no failure of a new connection.
type felt struct {
	door  string
	fresh bool
	traffic.Stats
}

func (f felt) String() string {
	kind := "standing connection"
	if f.fresh {
		kind = "new connections"
	}
	return fmt.Sprintf("door of %s, %s: %d answers, %d failed (%v), %d were cut off, longest gap %v, slowest %v", f.door, kind, f.Responses,
		f.Failed, f.First, f.Cut, f.Gap.Round(time.Millisecond), f.Slowest.Round(time.Millisecond))
}

// stop ends all users. Requests that are under way count, and waiting for an answer
// that never came is a gap like any other.
func (u *users) stop(since time.Time) (out []felt) {
	until := time.Now()
	u.cancel()
	u.group.Wait()
	for _, one := range u.all {
		out = append(out, felt{one.door, one.client == nil, one.series.Stats(since, until)})
	}
	return out
}
