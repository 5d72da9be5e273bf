package collect

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/lists"
)

// movedHost is a host whose connections and commands have a fixed outcome.
type movedHost struct {
	host.Host
	dial   func(context.Context) (net.Conn, error)
	errRun error
}

func (*movedHost) Name() string { return "cp1" }

func (h *movedHost) Dial(ctx context.Context, _, _ string) (net.Conn, error) { return h.dial(ctx) }

func (h *movedHost) Run(context.Context, host.Cmd) (host.Result, error) {
	return host.Result{}, h.errRun
}

func serves(serve func(net.Conn)) func(context.Context) (net.Conn, error) {
	return func(context.Context) (net.Conn, error) {
		client, server := net.Pipe()
		go func() {
			defer server.Close()
			serve(server)
		}()
		return client, nil
	}
}

func dropsPackets(ctx context.Context) (net.Conn, error) {
	<-ctx.Done()
	return nil, &net.OpError{Op: "dial", Err: ctx.Err()}
}

// moveOfOne returns an observation in which cp1 is configured for 192.0.2.77, and has the given addresses.
func moveOfOne(t *testing.T, has ...string) (*observe.Observation, *pki.Shared) {
	t.Helper()
	three := observetest.Three(t)
	g, err := goal.Build(three.File, three.Artifacts, nil)
	keys, errKeys := pki.NewShared(pki.Options{})
	if err := errors.Join(err, errKeys); err != nil {
		t.Fatal(err)
	}
	return &observe.Observation{Goal: g, Facts: map[model.HostID]inspect.Facts{
		"cp1": {Data: true, Addresses: has, Move: inspect.Move{Flags: map[string][]string{"listen-peer-urls": {"192.0.2.77"}}}},
		"cp2": {Err: host.ErrUnreachable}, "cp3": {Err: host.ErrUnreachable}}}, &keys
}

// runsAs returns a server with the etcd peer certificate of a host.
func runsAs(t *testing.T, ob *observe.Observation, keys *pki.Shared, id model.HostID) func(context.Context) (net.Conn, error) {
	t.Helper()
	peer, _ := lists.Find(ob.Goal.Hosts[id].Certs, func(c pki.Cert) bool { return c.Name == pki.EtcdPeer })
	cert, key, err := pki.Issue(*keys, peer, time.Now())
	pair, errPair := tls.X509KeyPair(cert, key)
	if err := errors.Join(err, errPair); err != nil {
		t.Fatal(err)
	}
	return serves(func(c net.Conn) {
		_ = c.SetDeadline(time.Now().Add(time.Second)) // a pipe has no buffer for the client's alert
		_ = tls.Server(c, &tls.Config{Certificates: []tls.Certificate{pair}}).Handshake()
	})
}

func TestSearchForAClone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ob, keys := moveOfOne(t, "192.0.2.1")
		fails := func(err error) func(context.Context) (net.Conn, error) {
			return func(context.Context) (net.Conn, error) { return nil, err }
		}
		for name, c := range map[string]struct {
			host          movedHost
			clone, failed bool
		}{
			"a clone":         {host: movedHost{dial: runsAs(t, ob, keys, "cp1")}, clone: true},
			"another host":    {host: movedHost{dial: runsAs(t, ob, keys, "cp2")}},
			"refused":         {host: movedHost{dial: fails(&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED})}},
			"no response":     {host: movedHost{dial: dropsPackets}},
			"a slow host":     {host: movedHost{dial: dropsPackets, errRun: context.DeadlineExceeded}, failed: true},
			"SSH is lost":     {host: movedHost{dial: fails(host.ErrUnreachable)}, failed: true},
			"a silent server": {host: movedHost{dial: serves(func(c net.Conn) { _, _ = io.Copy(io.Discard, c) })}, failed: true},
		} {
			o := &Observer{Hosts: map[model.HostID]host.Host{"cp1": &c.host}}
			for range 2 { // neither a clone nor a failure is forgotten
				if got := o.checkMoves(t.Context(), ob, keys)["cp1"]; (got.Clone != "") != c.clone || (got.Err != nil) != c.failed {
					t.Errorf("%s: %+v", name, got)
				}
			}
			c.host = movedHost{dial: runsAs(t, ob, keys, "cp1")}
			time.Sleep(vacantTime)
			if got := o.checkMoves(t.Context(), ob, keys)["cp1"]; got.Clone == "" {
				t.Errorf("%s, and later a clone: %+v", name, got)
			}
		}
	})
}

func TestRoutesThatCannotBeQueried(t *testing.T) {
	ob, keys := moveOfOne(t, "192.0.2.1", "192.0.2.77")
	o := &Observer{Hosts: map[model.HostID]host.Host{"cp1": &movedHost{errRun: errors.New("Network is unreachable")}}}
	if err := o.checkMoves(t.Context(), ob, keys)["cp1"].Err; err == nil || !strings.Contains(err.Error(), "Network is unreachable") {
		t.Error(err)
	}
}
