package kubeapi

import (
	"context"
	"time"

	"k8s.io/client-go/rest"
)

// hedgeDelay is how long to wait for a read before sending it again; it doubles each time. When an etcd host is unreachable, an API
// server that uses all three members in turn hangs on every third request, but serves the next.
const hedgeDelay = 500 * time.Millisecond

// hedged repeats a read until any attempt gets a response, and cancels the others.
func hedged(ctx context.Context, send func(context.Context) rest.Result) rest.Result {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answered := make(chan rest.Result, 1)
	for wait := hedgeDelay; ; wait *= 2 {
		go func() {
			r := send(ctx)
			select {
			case answered <- r:
			default: // another was first
			}
		}()
		select {
		case r := <-answered:
			return r
		case <-time.After(wait):
		case <-ctx.Done(): // this cancels the requests, which then report it
			return <-answered
		}
	}
}
