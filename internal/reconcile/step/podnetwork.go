package step

import (
	"errors"

	"quorate.dev/quorate/internal/model"
)

var podNetwork = traits{group: foundation, uncertified: true, reloads: true, ready: Run.podCIDRsKnown}

// podCIDRsKnown holds back the pod network after a restore onto new hosts, until the restored Nodes show which pod CIDRs are free.
func (Run) podCIDRsKnown(c model.Cluster, _ model.Host) error {
	if at, restoring := c.Restoring(); restoring && !c.Hosts[at].Etcd.Recovery.Pruned {
		return errNotPruned
	}
	return nil
}

var errNotPruned = errors.New("the lost hosts have not been removed from the cluster yet")
