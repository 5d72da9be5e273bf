// Package drain moves the API servers' connections away from an etcd member before it is restarted or defragmented, and holds back their
// requests while etcd transfers leadership.
package drain

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/wait"
)

const (
	// listener is quorate-lb's name for its etcd listener.
	listener = "etcd"
	// drainTimeout is how long connections may take to move to other members.
	drainTimeout = 5 * time.Second
	// leaveScript takes the file, the listener, the backend, and the seconds until the entry expires.
	leaveScript = `umask 022; mkdir -p "${1%/*}" && rm -f "$1.new" && printf '%s %s %s\n' "$2" "$3" "$(($(date +%s) + $4))" >"$1.new" && mv -T "$1.new" "$1"`
)

var errNotReported = errors.New("quorate-lb does not report")

// Balancer is the quorate-lb on one host.
type Balancer struct {
	host.Dialer
	Layout layout.Layout
	Run    func(ctx context.Context, args ...string) error // runs a command on its host
}

// Balancers returns the reachable instances of quorate-lb that route to a member, or to any if member is "". on returns nil for a host that
// is not connected.
func Balancers(c model.Cluster, member model.HostID, at layout.Layout, on func(model.HostID) host.Host) (out []Balancer) {
	for _, id := range c.IDs() {
		h := c.Hosts[id]
		to := h.EtcdBackends.Or(model.HostSet{})
		if h.Up() && h.Runs(model.Balancer) && (to.Has(member) || member == "" && !to.IsEmpty()) && on(id) != nil {
			conn := on(id)
			out = append(out, Balancer{Dialer: conn, Layout: at, Run: func(ctx context.Context, args ...string) error {
				_, err := conn.Run(ctx, host.Cmd{Args: args})
				return err
			}})
		}
	}
	return out
}

// Member takes a member out of the load balancers and waits for its connections to move. It returns a function that puts the
// member back, even with an error. If that is not called before ctx ends, the member returns after expiry.
func Member(ctx context.Context, member string, from []Balancer, expiry time.Duration, say func(string, ...any)) (func(), error) {
	var told []Balancer
	restore := func() {
		if ctx.Err() != nil {
			return // the member may still be busy
		}
		for _, b := range told {
			if err := b.Run(ctx, "rm", "-f", b.Layout.Balancer.Leaving); err != nil {
				say("%s: could not remove %s, which expires by itself: %v", b.Name(), b.Layout.Balancer.Leaving, err)
			}
		}
	}
	seconds := strconv.Itoa(int(expiry.Seconds()))
	for _, b := range from {
		file := b.Layout.Balancer.Leaving
		if err := b.Run(ctx, "sh", "-c", leaveScript, "write "+file, file, listener, member, seconds); err != nil {
			return restore, fmt.Errorf("take the member on %s out of quorate-lb on %s: %w", member, b.Name(), err)
		}
		told = append(told, b)
	}
	if len(told) > 0 {
		wait.Sleep(ctx, time.Second) // quorate-lb reads the file once a second
	}
	Await(ctx, member, told, say)
	return restore, nil
}

// Await waits until the load balancers have closed their connections to a member that they no longer use. It only warns if one has not.
func Await(ctx context.Context, member string, all []Balancer, say func(string, ...any)) {
	for _, b := range all {
		if err := wait.Until(ctx, drainTimeout, func(ctx context.Context) error {
			n, err := b.Sessions(ctx, member)
			if errors.Is(err, errNotReported) {
				return nil // it forgets a removed member with its last connection
			}
			if err == nil && n > 0 {
				err = fmt.Errorf("%d connections are still open", n)
			}
			return err
		}); err != nil {
			say("%s: its API server may still be using the etcd member on %s, so requests may stall or fail: %v", b.Name(), member, err)
		}
	}
}

// Sessions returns the number of connections to a member. It fails if the load balancer does not route to that member.
func (b Balancer) Sessions(ctx context.Context, member string) (int, error) {
	ctx, cancel := limits.With(ctx, drainTimeout)
	defer cancel()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: b.Dial}}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet,
		"http://"+net.JoinHostPort(layout.Loopback, b.Layout.Balancer.HealthPort)+"/metrics", nil)
	if err != nil {
		return 0, err
	}
	resp, err := client.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	return sessionsIn(bufio.NewScanner(resp.Body), member)
}

// sessionsIn adds up a backend's connections. One that was removed from the configuration is reported as NAME@ADDRESS.
func sessionsIn(lines *bufio.Scanner, backend string) (int, error) {
	metric := regexp.MustCompile(fmt.Sprintf(`^quorate_lb_backend_sessions\{backend="%s(@[^"]*)?",way=%q} (.*)`,
		regexp.QuoteMeta(backend), listener))
	sum, missing := 0, fmt.Errorf("%w the etcd member %s", errNotReported, backend)
	for lines.Scan() {
		if m := metric.FindStringSubmatch(lines.Text()); m != nil {
			n, err := strconv.Atoi(m[2])
			if err != nil {
				return 0, err
			}
			sum, missing = sum+n, nil
		}
	}
	return sum, cmp.Or(lines.Err(), missing)
}
