package engine

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/limits"
)

const (
	// idleHosts is how many hosts open an idle connection, since only some may be behind a firewall.
	idleHosts = 3
	// idleLate is the tolerance for when a watch ends.
	idleLate = 15 * time.Second
)

// Idle is the outcome of leaving a connection through the endpoint idle.
type Idle struct {
	Host model.HostID
	For  time.Duration // how long the connection was idle
	Cut  bool          // it was dropped after that time
	Err  error         // the test was inconclusive
}

// LeaveIdle watches a nonexistent object through the endpoint from a few nodes, workers first. The API
// server closes the watch after the given time; a load balancer that has already dropped the connection
// does not forward that. A second watch goes directly to an API server, to rule out causes other than the
// load balancer.
func (e *Engine) LeaveIdle(ctx context.Context, ob *observe.Observation, wait time.Duration) ([]Idle, error) {
	if _, ok := probeHost(ob); !ok {
		return nil, errors.New("no API server is reachable through the endpoint; run `quorate status` to see why")
	}
	config, err := ClientOf(ob, "quorate-doctor")
	if err != nil {
		return nil, err
	}
	config.NextProtos = []string{"http/1.1"} // HTTP/2 has pings of its own
	var from []model.HostID
	for _, role := range []model.Role{model.Worker, model.ControlPlane} {
		for _, id := range ob.Have.IDs() {
			if h := ob.Have.Hosts[id]; h.Up() && h.Roles.Has(role) && ob.Goal.Hosts[id] != nil && len(from) < idleHosts &&
				!slices.Contains(from, id) {
				from = append(from, id)
			}
		}
	}
	server, err := serving(ob)
	if err != nil {
		return nil, err
	}
	direct := net.JoinHostPort(ob.Goal.Hosts[server].Node.Address, ob.Goal.Layout.APIServer.Port)
	through, past := make([]Idle, len(from)), make([]Idle, len(from))
	var wg sync.WaitGroup
	for i, id := range from {
		leave := func(to string, into *Idle) {
			wg.Go(func() {
				dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
					return e.observer.Hosts[id].Dial(ctx, "tcp", to)
				}
				*into = leaveIdle(ctx, dial, config, ob.Goal.File.EndpointHost(), wait)
			})
		}
		leave(EndpointFrom(ob, id), &through[i])
		leave(direct, &past[i])
	}
	wg.Wait()
	for i, id := range from {
		if through[i].Host = id; through[i].Cut && past[i].Cut {
			through[i].Err = fmt.Errorf("a direct connection to %s was also closed after %v, so the load balancer is not the cause, or not "+
				"the only one",
				direct, past[i].For)
		}
	}
	return through, ctx.Err()
}

// leaveIdle runs one idle watch on its own connection.
func leaveIdle(ctx context.Context, dial func(context.Context, string, string) (net.Conn, error), config *tls.Config, name string,
	wait time.Duration) (is Idle) {
	ctx, cancel := limits.With(ctx, wait+idleLate)
	defer cancel()
	client := &http.Transport{DialContext: dial, TLSClientConfig: config, DisableKeepAlives: true}
	defer client.CloseIdleConnections()
	query := url.Values{"watch": {"true"}, "fieldSelector": {"metadata.name=quorate-watches-nothing"},
		"timeoutSeconds": {fmt.Sprint(int(wait.Seconds()))}}
	nothing := "https://" + name + "/api/v1/namespaces/kube-system/configmaps?" + query.Encode()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, nothing, nil)
	if err != nil {
		return Idle{Err: err}
	}
	resp, err := client.RoundTrip(req)
	if err != nil {
		return Idle{Err: err}
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(io.LimitReader(resp.Body, 512))
		return Idle{Err: fmt.Errorf("a watch request returned %s: %s", resp.Status, strings.TrimSpace(string(body)))}
	}
	begun := time.Now()
	n, err := io.Copy(io.Discard, io.LimitReader(resp.Body, 1))
	is.For = time.Since(begun).Round(time.Second)
	switch {
	case n > 0:
		is.Err = errors.New("the watch was not idle; check whether the ConfigMap kube-system/quorate-watches-nothing exists")
	case err == nil && is.For < wait-idleLate:
		is.Err = fmt.Errorf("the API server closed the watch after %v, as it does during shutdown; try again", is.For)
	case err == nil:
		is.For = wait
	case is.For >= wait: // the end of the watch never arrived
		is.Cut, is.For = true, wait
	default:
		is.Cut = true
	}
	return is
}
