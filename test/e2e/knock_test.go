//go:build lab

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/lab"
)

// knock opens a connection to an address every 25 ms, from this machine. If a refusal counts as a response, it shows whether a host
// has the address; otherwise, whether something accepts connections. stop ends it.
func knock(t *testing.T, address string, refusalCounts bool) (stop func(since time.Time) traffic.Stats) {
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	s := &traffic.Series{Every: 25 * time.Millisecond, Epoch: time.Now()}
	cfg := traffic.Config{Dial: func(ctx context.Context) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, "tcp", address) }}
	var group sync.WaitGroup
	group.Go(func() {
		s.Send(ctx, 900*time.Millisecond, func(ctx context.Context) error { // before a SYN would be retransmitted
			if err := cfg.Connect(ctx); !refusalCounts || !errors.Is(err, syscall.ECONNREFUSED) {
				return err
			}
			return nil
		})
	})
	return func(since time.Time) traffic.Stats {
		end := time.Now()
		cancel()
		group.Wait()
		return s.Stats(since, end)
	}
}

// measures tracks the availability of the virtual IP for external clients.
type measures struct {
	held, open func(since time.Time) traffic.Stats
	users      *users
}

func (p *procedure) measure(t *testing.T) measures {
	t.Helper()
	// Nothing listens on the discard port.
	m := measures{knock(t, net.JoinHostPort(p.vip(), "9"), true), knock(t, net.JoinHostPort(p.vip(), "8443"), false),
		p.usersOf(t, net.JoinHostPort(p.vip(), "8443"), "api."+p.Name+".lab", p.outside)}
	time.Sleep(3 * time.Second)
	return m
}

// stop logs what the clients experienced since a time, next to the targets. Only a failure that a slow machine cannot explain fails the
// test.
func (m measures) stop(t *testing.T, p *procedure, since time.Time, what string) {
	t.Helper()
	time.Sleep(3 * time.Second)
	held, open := m.held(since), m.open(since)
	t.Logf("%s: the address was on no host for %v (target %v with builtin), its port took no connections for %v; of %d answers", what,
		held.Gap.Round(time.Millisecond), targetVIP, open.Gap.Round(time.Millisecond), held.Responses)
	for _, r := range m.users.stop(since) {
		p.failedOver(t, fmt.Sprintf("%s (target %v)", what, targetAPI), r)
	}
	p.tellAddress(t, since)
}

// tellAddress logs the load balancers' messages about the virtual IP, which explain any gap.
func (p *procedure) tellAddress(t *testing.T, since time.Time) {
	t.Helper()
	for _, lb := range p.of(lab.RoleLoadBalancer) {
		said, err := p.try(t.Context(), lb, `uptime; journalctl -q --no-pager -o short-precise --since "@$1" -u kube-keepalived -u quorate-lb |
			grep -i -E 'state|script|fault|address|vip' | cut -c1-200 | tail -n 30`, fmt.Sprint(since.Unix()))
		t.Logf("%s: %v\n%s", lb, err, said)
	}
}
