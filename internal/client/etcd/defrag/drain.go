package defrag

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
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

// Balancer is the quorate-lb on one host.
type Balancer struct {
	host.Dialer
	Layout layout.Balancer
	Run    func(ctx context.Context, args ...string) error // runs a command on its host
}

// drain takes the member out of the load balancers and waits for its connections to move. If restore is never called, the
// entries expire once a database of this size must be done.
func (j Job) drain(ctx context.Context, size int64) (restore func(), err error) {
	var told []Balancer
	restore = func() {
		if ctx.Err() != nil {
			return // etcd may still be defragmenting
		}
		for _, b := range told {
			if err := b.Run(ctx, "rm", "-f", b.Layout.Leaving); err != nil {
				j.Say("%s: could not remove %s, which expires by itself: %v", b.Name(), b.Layout.Leaving, err)
			}
		}
	}
	expiry := strconv.Itoa(int((time.Minute + etcd.TimeFor(size)).Seconds()))
	for _, b := range j.Balancers {
		if err := b.Run(ctx, "sh", "-c", leaveScript, "sh", b.Layout.Leaving, listener, j.Host, expiry); err != nil {
			return restore, fmt.Errorf("take the member on %s out of quorate-lb on %s: %w", j.Host, b.Name(), err)
		}
		told = append(told, b)
	}
	if len(told) > 0 {
		wait.Sleep(ctx, time.Second) // quorate-lb reads the file once a second
	}
	for _, b := range told {
		if err := until(ctx, drainTimeout, func(ctx context.Context) error {
			n, err := b.Sessions(ctx, j.Host)
			if err == nil && n > 0 {
				err = fmt.Errorf("%d connections are still open", n)
			}
			return err
		}); err != nil {
			j.Say("%s: its API server may stall while the member on %s is defragmented: %v", b.Name(), j.Host, err)
		}
	}
	return restore, nil
}

// Sessions returns the number of connections to a member. It fails if the load balancer does not route to that member.
func (b Balancer) Sessions(ctx context.Context, member string) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: b.Dial}}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet,
		"http://"+net.JoinHostPort(layout.Loopback, b.Layout.HealthPort)+"/metrics", nil)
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

func sessionsIn(lines *bufio.Scanner, backend string) (int, error) {
	want := fmt.Sprintf("quorate_lb_backend_sessions{backend=%q,way=%q} ", backend, listener)
	for lines.Scan() {
		if n, is := strings.CutPrefix(lines.Text(), want); is {
			return strconv.Atoi(strings.TrimSpace(n))
		}
	}
	if err := lines.Err(); err != nil {
		return 0, err
	}
	return 0, fmt.Errorf("quorate-lb does not report %s", strings.TrimSpace(want))
}
