//go:build lab

package e2e

import (
	"context"
	"fmt"
	"net"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/testenv"
	"quorate.dev/quorate/internal/util/wait"
)

// plainHAProxy checks readiness, but never closes a connection. It takes the lines for the servers.
const plainHAProxy = `defaults
  mode tcp
  timeout connect 5s
  timeout client 1h
  timeout server 1h
  option redispatch
listen api
  bind 127.0.0.1:9443
  option httpchk GET /readyz
  default-server check check-ssl verify none inter 1s fall 2 rise 2
%s`

const (
	starvedFor     = time.Minute
	starvedClients = 6 // for each load balancer; each has one connection
	// starvedLimit is how long a client waits for a response.
	starvedLimit = 30 * time.Second
)

// testStarvedBalancers counts the requests that fail through quorate-lb and through HAProxy, which run side by side on the worker.
func testStarvedBalancers(t *testing.T, c *cluster) {
	var servers string
	for _, h := range c.controlPlanes() {
		servers += fmt.Sprintf("  server %s %s\n", h, net.JoinHostPort(c.address(t, h), "6443"))
	}
	c.pipe(t, "w1", fmt.Sprintf(plainHAProxy, servers), `cat >/etc/plain.cfg && systemd-run -q haproxy -db -f /etc/plain.cfg`)
	compare := func(name string, mayFail bool, disturb func()) {
		own, plain := c.countFailures(t, "127.0.0.1:8443"), c.countFailures(t, "127.0.0.1:9443")
		time.Sleep(5 * time.Second)
		disturb()
		ownFailed, ownSent := own()
		plainFailed, plainSent := plain()

		t.Logf("%s: quorate-lb failed %d of %d requests, and HAProxy %d of %d", name, ownFailed, ownSent, plainFailed, plainSent)
		if ownFailed > plainFailed && !mayFail {
			t.Errorf("%s: more requests have failed through quorate-lb", name)
		}
		c.settles(t)
		c.on(t, "w1", `systemctl restart quorate-lb`) // it forgets its false alarms
	}

	compare("2% packet loss", false, func() { c.losePackets(t) })
	compare("starved CPUs", false, func() { c.starve(t) })
	compare("pauses", true, func() { c.pauseInTurn(t) })

	c.edit(t, func(f *spec.Cluster) { f.Spec.LoadBalancer.ResetDelaySeconds = 4 })
	c.converge(t)
	compare("pauses, with resetDelaySeconds: 4", false, func() { c.pauseInTurn(t) })
}

// countFailures sends requests from the worker until stop is called.
func (c *cluster) countFailures(t *testing.T, address string) (stop func() (failed, sent int64)) {
	config := c.via(t, "w1", address, "kubernetes")
	config.Limit = starvedLimit
	running, cancel := context.WithCancel(t.Context())

	var failures, requests atomic.Int64
	var clients sync.WaitGroup
	for range starvedClients {
		clients.Go(func() {
			client := config.Open()
			defer client.Close()
			for wait.Sleep(running, 50*time.Millisecond) {
				ctx, cancel := context.WithTimeout(t.Context(), starvedLimit)
				if err := client.Get("/api/v1/namespaces/default")(ctx); err != nil {
					failures.Add(1)
					t.Logf("%s: %v", address, err)
				}
				requests.Add(1)
				cancel()
			}
		})
	}
	return func() (int64, int64) {
		cancel()
		clients.Wait()
		return failures.Load(), requests.Load()
	}
}

// losePackets drops packets to and from the API servers, in both directions.
func (c *cluster) losePackets(t *testing.T) {
	for _, h := range c.of("") {
		port := "dport"
		if h == "w1" {
			port = "sport"
		}
		c.on(t, h, `nft "add table inet loss; add chain inet loss in { type filter hook input priority 0; }
add rule inet loss in iifname != lo tcp $1 6443 numgen random mod 100 < 2 drop"`, port)
	}
	time.Sleep(2 * starvedFor)
	for _, h := range c.of("") {
		c.on(t, h, `nft delete table inet loss`)
	}
}

// starve runs busy loops on all hosts, 25 for each CPU of this machine. Each is a unit, and so weighs as much as an API server.
func (c *cluster) starve(t *testing.T) {
	loops := strconv.Itoa(25 * runtime.NumCPU() / len(c.of("")))
	for _, h := range c.of("") {
		c.on(t, h, `for _ in $(seq "$1"); do systemd-run -q -p RuntimeMaxSec="$2" sh -c 'while :; do :; done'; done`,
			loops, strconv.Itoa(int(starvedFor.Seconds())))
	}
	time.Sleep(starvedFor)
}

// pauseInTurn makes one control plane node after another silent for one, two and three seconds.
func (c *cluster) pauseInTurn(t *testing.T) {
	for i, h := range c.controlPlanes() {
		testenv.Check(t, c.CutPorts(t.Context(), h, "6443"))
		time.Sleep(time.Duration(i+1) * time.Second)
		c.heal(t, h)
		time.Sleep(15 * time.Second)
	}
}
