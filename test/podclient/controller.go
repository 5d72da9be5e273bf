package podclient

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/klog/v2"

	"quorate.dev/quorate/internal/util/wait"
)

// The leader election defaults of Kubernetes' own controllers and of controller-runtime.
const LeaseDuration, RenewDeadline, RetryPeriod = 15 * time.Second, 10 * time.Second, 2 * time.Second

// Client is a client in the pod that runs until something ends it.
type Client struct {
	*Connection
	end  atomic.Pointer[End]
	Stop func()
}

// End says when and why a client ended.
type End struct {
	At  time.Time
	Err error
}

// Ended returns nil while the client runs, and after Stop.
func (c *Client) Ended() *End { return c.end.Load() }

// start runs a client on a connection of its own to the API server on a host.
func (p *Pod) start(ctx context.Context, server string, run func(context.Context, *Connection) error) (*Client, error) {
	conn, err := p.connectTo(ctx, server)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var group sync.WaitGroup
	client := &Client{Connection: conn, Stop: func() { cancel(); group.Wait(); conn.Close() }}
	group.Go(func() {
		if err := run(ctx, conn); ctx.Err() == nil {
			client.end.Store(&End{time.Now(), err})
		}
	})
	return client, nil
}

// idleWatch watches something that never changes. It sends nothing until its HTTP/2 ping is due, so it learns of a failure only if it
// is told.
func idleWatch(ctx context.Context, conn *Connection) error {
	return conn.Get(ctx, "/api/v1/namespaces/default/configmaps?watch=true&fieldSelector=metadata.name%3Dnone")
}

// waitingRequest sends one request after the other until one fails. The kernel of a hung server acknowledges a request, and nothing is
// sent after that.
func waitingRequest(ctx context.Context, conn *Connection) error {
	for {
		if err := conn.Get(ctx, "/api/v1/namespaces/default"); err != nil || !wait.Sleep(ctx, 250*time.Millisecond) {
			return err
		}
	}
}

// StartController returns a controller that has become the leader. It ends when it loses leadership. Its requests have no timeout of
// their own, and it sends nothing but lease renewals.
func (p *Pod) StartController(ctx context.Context, server string) (*Client, error) {
	name, result := "bench-"+strings.ToLower(rand.Text()[:8]), make(chan error, 2)
	client, err := p.start(ctx, server, func(ctx context.Context, conn *Connection) error {
		leases, err := coordination.NewForConfigAndClient(conn.config, conn.Client)
		if err != nil {
			result <- err
			return err
		}
		lock := &resourcelock.LeaseLock{LeaseMeta: metav1.ObjectMeta{Namespace: "default", Name: name}, Client: leases,
			LockConfig: resourcelock.ResourceLockConfig{Identity: name}}
		leaderelection.RunOrDie(klog.NewContext(ctx, klog.Logger{}), leaderelection.LeaderElectionConfig{Lock: lock,
			LeaseDuration: LeaseDuration, RenewDeadline: RenewDeadline, RetryPeriod: RetryPeriod,
			Callbacks: leaderelection.LeaderCallbacks{OnStartedLeading: func(context.Context) { result <- nil }, OnStoppedLeading: func() {}}})
		return errors.New("lost leadership")
	})
	if err != nil {
		return nil, err
	}
	select {
	case err = <-result:
	case <-time.After(LeaseDuration):
		err = errors.New("the controller did not become the leader")
	}
	if err != nil {
		client.Stop()
		return nil, err
	}
	return client, nil
}

// Clients are three kinds of client, each with its own connection to the same API server.
type Clients struct {
	Server                     string
	Controller, Watch, Request *Client
}

// Start connects the clients to the API server on a host. Call Stop even if it fails.
func (c *Clients) Start(ctx context.Context, p *Pod, server string) (err error) {
	c.Server = server
	if c.Controller, err = p.StartController(ctx, server); err != nil {
		return err
	}
	if c.Watch, err = p.start(ctx, server, idleWatch); err != nil {
		return err
	}
	c.Request, err = p.start(ctx, server, waitingRequest)
	return err
}

// Stop stops the clients that were started.
func (c *Clients) Stop() {
	for _, client := range []*Client{c.Controller, c.Watch, c.Request} {
		if client != nil {
			client.Stop()
		}
	}
}

// Moved reports whether a client had left the server by a time. API servers ask a client to reconnect after one in a thousand requests.
func (c *Clients) Moved(by time.Time) bool {
	return slices.ContainsFunc([]*Client{c.Controller, c.Watch, c.Request}, func(client *Client) bool {
		return client.ServerAt(by) != c.Server || client.Ended() != nil && client.Ended().At.Before(by)
	})
}
