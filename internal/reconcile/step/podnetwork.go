package step

import (
	"context"
	"errors"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/driver/change"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/component"
)

var podNetwork = traits{group: foundation, uncertified: true, reloads: true, ready: Run.podNetworkReady}

// podNetworkReady holds back the pod network after a restore onto new hosts, until the restored Nodes show which pod CIDRs are free.
// It also keeps it out of a second step on a host that moves, because dropTunnel would make the first one's reload fail.
func (Run) podNetworkReady(c model.Cluster, h model.Host) error {
	if h.Move.Active() && h.Components[model.PodNetwork].Disk.IsChanging() {
		return errors.New("another step is changing its pod network")
	}
	if at, restoring := c.Restoring(); restoring && !c.Hosts[at].Etcd.Recovery.Pruned {
		return errNotPruned
	}
	return nil
}

// dropTunnel deletes the VXLAN link of a host that moves, because the link keeps its local address. The pod network then creates a new one.
func dropTunnel(ctx context.Context, e remote.Env, r change.Request) (err error) {
	const v = model.PodNetwork
	have := e.Have.At(e.ID())
	if have.Move.Active() && slices.Contains(r.Set, v) && !model.Same(have.Components[v].Running, r.Want.Components[v].Running) {
		_, err = remote.Sh(ctx, e, "delete "+component.TunnelLink, `ip link delete "$1" 2>/dev/null || true`, component.TunnelLink)
	}
	return err
}

var errNotPruned = errors.New("the lost hosts have not been removed from the cluster yet")
