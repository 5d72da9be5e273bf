package step

import (
	"context"
	"slices"

	"quorate.dev/quorate/internal/model"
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
func (s Run) prepareProxy(ctx context.Context, e Env) error {
	if !slices.Contains(s.Set, model.KubeProxy) || e.Have.Hosts[s.ID].Components[model.KubeProxy].Disk.Is("") {
		return nil
	}
	_, err := sh(ctx, e, "delete kube-proxy's unused chains", dropUnusedChains)
	return err
}
