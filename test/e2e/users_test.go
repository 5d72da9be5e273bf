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
	// mostGap is how long a persistent connection may go without a response. With nginx it would get none until the fault ends.
	mostGap = 10 * time.Second
	// askLimit is the timeout of a request.
	askLimit = 20 * time.Second
)

// users are clients that send requests through load balancers, over new and over persistent connections.
type users struct {
	cancel context.CancelFunc
	group  sync.WaitGroup
	all    []*user
}

// user is a client that either keeps one connection or opens one for each request.
type user struct {
	door   string
	series *traffic.Series
	client *traffic.Client // nil for new connections
	again  atomic.Bool     // reconnect before the next request
}

// users starts clients that reach the API endpoint from the given hosts, tunneled over SSH.
func (c *cluster) users(t *testing.T, doors ...string) *users {
	t.Helper()
	return c.usersOf(t, c.door(), "api."+c.Name+".lab", doors...)
}

// usersOf starts clients that connect to address from the given hosts. The server's certificate must be valid for serverName.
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

// settle waits until a persistent connection through each load balancer goes to the API server on host.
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

// felt is what one client experienced during a fault. Requests in flight to a server that dies cannot be saved, so they do not count as
// failures of new connections.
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

// stop stops all clients. Requests in flight count, and the wait for a response that never came counts as a gap.
func (u *users) stop(since time.Time) (out []felt) {
	until := time.Now()
	u.cancel()
	u.group.Wait()
	for _, one := range u.all {
		out = append(out, felt{one.door, one.client == nil, one.series.Stats(since, until)})
	}
	return out
}
