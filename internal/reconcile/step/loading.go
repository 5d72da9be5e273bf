package step

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
)

// loadedScript prints the peak memory in KiB and the bytes read from disk, for each process with one of the given names.
const loadedScript = `for p in $(pidof "$@"); do grep -hE '^(VmHWM|read_bytes):' "/proc/$p/status" "/proc/$p/io"; done; true`

// loaded measures how much data the step's etcd or API server has loaded. Neither reports progress while it reads the database
// or fills its caches.
func (s Run) loaded(ctx context.Context, e Env) (bytes int64) {
	var names []string
	for _, v := range slices.Concat(s.Set, s.anew) {
		if v == model.Etcd || v == model.APIServer {
			names = append(names, v.String())
		}
	}
	if len(names) == 0 {
		return 0
	}
	out, _ := host.Output(ctx, e.Host, host.Script{What: "measure the loaded data", Text: loadedScript, Args: names})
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

// reportReceived reports how much of the database has arrived, if the step starts a learner.
func (s Run) reportReceived(ctx context.Context, e Env) {
	if s.Set[0] != model.Etcd || !e.Have.Hosts[s.ID].Etcd.Member.Is(model.Learner) {
		return
	}
	if voter, err := e.Etcd(ctx); err == nil {
		if cluster, err := voter.Status(ctx); err == nil {
			etcd.Receiving(e.Host, e.Goal.Layout.Etcd, cluster.DBSize).Report(ctx)
		}
	}
}
