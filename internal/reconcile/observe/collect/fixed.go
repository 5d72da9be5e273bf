package collect

import (
	"context"
	"sync"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/limits"
)

// workloadsMaxAge is how long a search of all workloads is reused: a run observes every second or so, and the lists can be large.
const workloadsMaxAge = time.Minute

// workloads returns the fixed server addresses of workloads. A failure does not affect the rest of the observation. The result
// is not reused if a step is about to change it.
func (o *Observer) workloads(ctx context.Context, c *kubeapi.Client, aboutToChange bool) observe.Workloads {
	o.mu.Lock()
	last, fresh := o.searched, time.Since(o.searchedAt) < workloadsMaxAge
	o.mu.Unlock()
	if fresh {
		return last
	}
	ctx, cancel := limits.With(ctx, limits.Query)
	defer cancel()
	var wg sync.WaitGroup
	wg.Go(func() { last.Fixed, last.Etcd, last.Err = c.FixedServers(ctx) })
	dns, _ := c.DNSPods(ctx) // if they cannot be listed, a plan says nothing about them
	last.DNSNodes = kubeapi.ReadyOn(dns)
	wg.Wait()
	if aboutToChange {
		return last
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	o.searched, o.searchedAt = last, time.Now()
	return last
}
