//go:build lab

package e2e

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/etcd/drain"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
)

// testLeadershipTransfer transfers etcd's leadership under load: with quorate-lb paused, and for comparison without.
func testLeadershipTransfer(t *testing.T, c *cluster) {
	var balancers []drain.Balancer
	conns := map[string]host.Host{}
	for _, name := range c.controlPlanes() {
		h := c.ssh(t, name)
		b := drain.Balancer{Dialer: h, Layout: layout.Systemd(), Run: func(ctx context.Context, args ...string) error {
			_, err := h.Run(ctx, host.Cmd{Args: args})
			return err
		}}
		if err := b.Run(t.Context(), "true"); err != nil { // log in beforehand
			t.Fatal(err)
		}
		conns[name], balancers = h, append(balancers, b)
	}
	members := c.etcdClients(t, conns)
	transfers := func(paused []drain.Balancer) func() {
		return func() {
			for range 20 {
				time.Sleep(500 * time.Millisecond)
				leader, next := leaderAndFollower(t, members)
				if err := drain.Paused(t.Context(), paused, t.Errorf, func() error { return leader.MoveLeader(t.Context(), next) }); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	if failed := c.underLoad(t, transfers(balancers)); len(failed) > 0 {
		t.Errorf("requests failed although quorate-lb was paused: %v", failed)
	}
	if len(c.underLoad(t, transfers(nil))) == 0 {
		t.Error("no request failed without the pause either, so the load proves nothing")
	}
}

// etcdClients connects to the member on each host.
func (c *cluster) etcdClients(t *testing.T, conns map[string]host.Host) (all []*etcd.Client) {
	t.Helper()
	read := func(path string) []byte { return []byte(c.on(t, c.controlPlanes()[0], `cat "$1"`, path) + "\n") }
	ca := layout.Systemd().PKI.EtcdCA
	config, err := pki.EtcdTLS(pki.Shared{EtcdCA: pki.Signer{Cert: read(ca.Cert), Key: read(ca.Key)}}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range conns {
		member, err := etcd.Connect(t.Context(), h, config, "127.0.0.1:2379")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { member.Close() })
		all = append(all, member)
	}
	return all
}

// leaderAndFollower returns the leader's client, and another member's ID.
func leaderAndFollower(t *testing.T, members []*etcd.Client) (leader *etcd.Client, follower uint64) {
	t.Helper()
	for _, m := range members {
		st, err := m.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if st.IsLeader() {
			leader = m
		} else {
			follower = st.ID
		}
	}
	if leader == nil {
		t.Fatal("etcd has no leader")
	}
	return leader, follower
}

// underLoad keeps each API server busy with a read and a write during a change, and returns the errors.
func (c *cluster) underLoad(t *testing.T, change func()) (failed []error) {
	// A write that etcd drops fails after 7 s with a 5xx status, so the timeout can be generous.
	client := &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: c.adminTLS(t, "kubernetes")}}
	defer client.CloseIdleConnections()
	ctx, stop := context.WithCancel(t.Context())
	var busy sync.WaitGroup
	var mu sync.Mutex
	var requests atomic.Int64
	for _, h := range c.controlPlanes() {
		url := "https://" + net.JoinHostPort(c.address(t, h), "6443") + "/api/v1/namespaces/kube-node-lease"
		for _, method := range []string{http.MethodGet, http.MethodPatch} {
			busy.Go(func() {
				for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
					if err := annotate(client, method, url, requests.Add(1)); err != nil {
						mu.Lock()
						failed = append(failed, fmt.Errorf("%s: %s: %w", h, method, err))
						mu.Unlock()
					}
				}
			})
		}
	}
	change()
	stop()
	busy.Wait()
	t.Logf("%d of %d requests failed", len(failed), requests.Load())
	return failed
}

// annotate sends a request whose body, as a patch, sets an annotation to n.
func annotate(client *http.Client, method, url string, n int64) error {
	req, err := http.NewRequest(method, url, strings.NewReader(fmt.Sprintf(`{"metadata": {"annotations": {"e2e": "%d"}}}`, n)))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/merge-patch+json")
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", resp.Status, body)
	}
	return err
}
