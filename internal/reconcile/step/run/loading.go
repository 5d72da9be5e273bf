package run

import (
	"context"
	_ "embed"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/remote"
)

//go:embed loading.sh
var loadedScript string

// loaded measures how much data the step's etcd or API server has loaded. Neither reports progress while it reads the database
// or fills its caches.
func (s Step) loaded(ctx context.Context, e remote.Env) (bytes int64) {
	var names []string
	for _, v := range slices.Concat(s.Set, s.pods) {
		if v == model.Etcd || v == model.APIServer {
			names = append(names, v.String())
		}
	}
	if len(names) == 0 {
		return 0
	}
	text := e.Goal.Layout.Script(service.Workloads + loadedScript)
	out, _ := host.Output(ctx, e.Host, host.Script{What: "measure the loaded data", Text: text, Args: names})
	for line := range strings.Lines(out) {
		if f := strings.Fields(line); len(f) >= 2 {
			n, _ := strconv.ParseInt(f[1], 10, 64)
			if f[len(f)-1] == "kB" {
				n <<= 10
			}
			bytes += n
		}
	}
	return bytes
}

// receiving returns the transfer of the database, if the step starts a learner.
func (s Step) receiving(ctx context.Context, e remote.Env) (_ etcd.Transfer, found bool) {
	if s.Set[0] != model.Etcd || !e.Have.Hosts[s.ID].Etcd.Member.Is(model.Learner) {
		return etcd.Transfer{}, false
	}
	var cluster etcd.Status
	if voter, err := e.Etcd(ctx); err == nil {
		cluster, _ = voter.Status(ctx) // without it, only the total is unknown
	}
	return etcd.Receiving(e.Host, e.Goal.Layout.Etcd, cluster.DBSize), true
}

// follow reports a transfer's progress during await, and repeats await for as long as the transfer advances.
func follow(ctx context.Context, e remote.Env, t etcd.Transfer, await func()) {
	var received atomic.Int64
	defer t.Follow(host.WithProgress(ctx, func(done, total int64) {
		if received.Store(done); e.Progress != nil {
			e.Progress(done, total)
		}
	}))()
	for before := int64(0); ctx.Err() == nil; before = received.Load() {
		if await(); received.Load() <= before {
			return
		}
	}
}
