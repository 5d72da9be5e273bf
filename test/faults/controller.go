package main

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/klog/v2"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/wait"
)

// The leader election defaults of Kubernetes' own controllers and of controller-runtime.
const leaseDuration, renewDeadline, retryPeriod = 15 * time.Second, 10 * time.Second, 2 * time.Second

// podClient is a client in the pod that runs until something ends it.
type podClient struct {
	*connection
	ended atomic.Pointer[time.Time]
	stop  func()
}

// start runs a client on a connection of its own to the API server on a host.
func (c *cluster) start(ctx context.Context, server model.HostID, run func(context.Context, *connection)) (*podClient, error) {
	conn, err := c.connectTo(ctx, server)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var group sync.WaitGroup
	client := &podClient{connection: conn, stop: func() { cancel(); group.Wait(); conn.close() }}
	group.Go(func() {
		if run(ctx, conn); ctx.Err() == nil {
			client.ended.Store(new(time.Now()))
		}
	})
	return client, nil
}

// idleWatch watches something that never changes. It sends nothing until its HTTP/2 ping is due, so it learns of a failure only if it
// is told.
func idleWatch(ctx context.Context, conn *connection) {
	_ = conn.get(ctx, "/api/v1/namespaces/default/configmaps?watch=true&fieldSelector=metadata.name%3Dnone")
}

// waitingRequest sends one request after the other until one fails. The kernel of a hung server acknowledges a request, and nothing is
// sent after that.
func waitingRequest(ctx context.Context, conn *connection) {
	for conn.get(ctx, "/api/v1/namespaces/default") == nil && wait.Sleep(ctx, 250*time.Millisecond) {
	}
}

// startController returns a controller that has become the leader. It ends when it loses leadership. Its requests have no timeout of
// their own, and it sends nothing but lease renewals.
func (c *cluster) startController(ctx context.Context, server model.HostID) (*podClient, error) {
	name, result := "bench-"+strings.ToLower(rand.Text()[:8]), make(chan error, 2)
	client, err := c.start(ctx, server, func(ctx context.Context, conn *connection) {
		leases, err := coordination.NewForConfigAndClient(conn.config, conn.Client)
		if err != nil {
			result <- err
			return
		}
		lock := &resourcelock.LeaseLock{LeaseMeta: metav1.ObjectMeta{Namespace: "default", Name: name}, Client: leases,
			LockConfig: resourcelock.ResourceLockConfig{Identity: name}}
		leaderelection.RunOrDie(klog.NewContext(ctx, klog.Logger{}), leaderelection.LeaderElectionConfig{Lock: lock,
			LeaseDuration: leaseDuration, RenewDeadline: renewDeadline, RetryPeriod: retryPeriod,
			Callbacks: leaderelection.LeaderCallbacks{OnStartedLeading: func(context.Context) { result <- nil }, OnStoppedLeading: func() {}}})
	})
	if err != nil {
		return nil, err
	}
	select {
	case err = <-result:
	case <-time.After(leaseDuration):
		err = errors.New("the controller did not become the leader")
	}
	if err != nil {
		client.stop()
		return nil, err
	}
	return client, nil
}

// podClients are the clients whose connections a trial puts on the server that fails.
type podClients struct {
	server                     model.HostID
	controller, watch, request *podClient
}

func (p *podClients) start(ctx context.Context, c *cluster, server model.HostID) (err error) {
	p.server = server
	if p.controller, err = c.startController(ctx, server); err != nil {
		return err
	}
	if p.watch, err = c.start(ctx, server, idleWatch); err != nil {
		return err
	}
	p.request, err = c.start(ctx, server, waitingRequest)
	return err
}

func (p *podClients) stop() {
	for _, client := range []*podClient{p.controller, p.watch, p.request} {
		if client != nil {
			client.stop()
		}
	}
}

// errMoved means that a trial does not count. API servers ask a client to reconnect after one in a thousand requests.
var errMoved = errors.New("a connection of the pod had left the server before the fault")

// report adds what the clients experienced during a fault to its result. Leadership counts until the cluster has recovered.
func (p *podClients) report(r *result, from, to time.Time) error {
	for _, client := range []*podClient{p.controller, p.watch, p.request} {
		if ended := client.ended.Load(); client.serverAt(from) != p.server || ended != nil && ended.Before(from) {
			return errMoved
		}
	}
	untilReset := func(name string, client *podClient) row {
		if ended := client.ended.Load(); ended != nil && ended.Before(to) {
			return row{Path: pods, Client: name, Gap: ended.Sub(from).Seconds()}
		}
		return row{Path: pods, Client: name, Gap: to.Sub(from).Seconds()}
	}
	r.Rows = append(r.Rows, rowOf(pods, controller, p.controller.requests, from, to),
		untilReset(watchReset, p.watch), untilReset(requestReset, p.request))
	r.count(p.controller)
	return nil
}

// count adds a controller to a result.
func (r *result) count(controller *podClient) {
	if r.Controllers++; controller.ended.Load() == nil {
		r.Leading++
	}
}
