package step

import (
	"context"
	"slices"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/lists"
)

var kubeProxy = traits{group: nodeAgents, ready: Run.nodeReady}

// dropUnusedChains deletes the kubernetes Service's endpoint chains. nftables refuses that for those that are in use.
const dropUnusedChains = `for family in ip ip6; do
	for chain in $(nft list chains $family 2>/dev/null | awk '$2 ~ /^endpoint-.*-default\/kubernetes\// { print $2 }'); do
		nft delete chain $family kube-proxy "$chain" 2>/dev/null || true
	done
done`

// prepareProxy runs before kube-proxy starts. In nftables mode, it empties the chain of an endpoint that is gone, and deletes it later.
// A new process takes that chain for complete, so pods could never reach an API server that has just restarted.
func (s Run) prepareProxy(ctx context.Context, e remote.Env) error {
	if !slices.Contains(s.Set, model.KubeProxy) || e.Have.Hosts[s.ID].Components[model.KubeProxy].Disk.Is("") {
		return nil
	}
	_, err := remote.Sh(ctx, e, "delete kube-proxy's unused chains", dropUnusedChains)
	return err
}

// prepareProxyPods is prepareProxy for a recovery, and runs while no API server does. Each kube-proxy has seen the API servers stop, and
// the kubelets replace its pod if the restored data has another. A node that fails is not worth stopping the recovery for.
func prepareProxyPods(ctx context.Context, e remote.Env) {
	if !e.Goal.Layout.Origins[model.KubeProxy].Pod() {
		return
	}
	nodes := lists.Where(e.Have.IDs(), func(id model.HostID) bool {
		h := e.Have.Hosts[id]
		return h.Up() && e.On(id) != nil && h.Runs(model.Kubelet)
	})
	_ = lists.InParallel(ctx, nodes, 32, func(ctx context.Context, id model.HostID) error {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		if _, err := remote.Sh(ctx, remote.Env{Host: e.On(id)}, "delete kube-proxy's unused chains", dropUnusedChains); err != nil {
			e.Say("warning: %v", err)
		}
		return nil
	})
}
