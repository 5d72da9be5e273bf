package run

import (
	"context"
	_ "embed"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/remote"
)

//go:embed kubevip.sh
var KubeVIPScript string

var ReleaseKubeVIPScript = KubeVIPScript + "release_vip\n"

// SharesKubeVIP reports whether a host can hold kube-vip's address, and another could take it over.
func SharesKubeVIP(c model.Cluster, id model.HostID) bool {
	nodes := c.Announcing(c.Serving())
	return len(nodes) > 1 && slices.Contains(nodes, id)
}

// releaseKubeVIP lets another node take over the address before the step restarts the API server. The script completes even if quorate is
// killed, and the kubelet then starts kube-vip again.
func (s Step) releaseKubeVIP(ctx context.Context, e remote.Env) (err error) {
	if s.rolls && slices.Contains(slices.Concat(s.Set, s.pods), model.APIServer) && SharesKubeVIP(e.Have, s.ID) {
		_, err = host.Output(ctx, e.Host, host.Script{What: "move kube-vip's address to another node", Text: ReleaseKubeVIPScript,
			Unit: "kube-vip"})
	}
	return err
}
