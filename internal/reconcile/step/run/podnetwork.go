package run

import (
	"errors"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

var podNetwork = traits{group: foundation, uncertified: true, reloads: true, ready: Step.podNetworkReady}

// podNetworkReady holds back the pod network after a restore onto new hosts, until the restored Nodes show which pod CIDRs are free.
// It also keeps it out of a second step on a host that moves, because dropTunnel would make the first one's reload fail.
func (Step) podNetworkReady(c model.Cluster, h model.Host) error {
	if h.Move.Active() && h.Components[model.PodNetwork].Disk.IsChanging() {
		return errors.New("another step is changing its pod network")
	}
	if at, restoring := c.Restoring(); restoring && !c.Hosts[at].Etcd.Recovery.Pruned {
		return precond.ErrNotPruned
	}
	return nil
}
