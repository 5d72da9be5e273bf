package run

import (
	"context"
	_ "embed"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/remote"
)

var kubeProxy = traits{group: nodeAgents, ready: Step.nodeReady}

// DropUnusedChains deletes the kubernetes Service's endpoint chains. nftables refuses that for those that are in use.
//
//go:embed kubeproxy.sh
var DropUnusedChains string

// prepareProxy runs before kube-proxy starts. In nftables mode, it empties the chain of an endpoint that is gone, and deletes it later.
// A new process takes that chain for complete, so pods could never reach an API server that has just restarted.
func (s Step) prepareProxy(ctx context.Context, e remote.Env) error {
	if !slices.Contains(s.Set, model.KubeProxy) || e.Have.Hosts[s.ID].Components[model.KubeProxy].Disk.Is("") {
		return nil
	}
	_, err := remote.Sh(ctx, e, "delete kube-proxy's unused chains", DropUnusedChains)
	return err
}
