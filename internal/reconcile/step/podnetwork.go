package step

import (
	"errors"

	"quorate.dev/quorate/internal/model"
)

var podNetwork = traits{group: foundation, uncertified: true, reloads: true, ready: Run.podCIDRsKnown}

// podCIDRsKnown: after a restore onto new hosts, only the restored Nodes tell which pod CIDRs are free.
func (Run) podCIDRsKnown(c model.Cluster, _ model.Host) error {
	if at, restoring := c.Restoring(); restoring && !c.Hosts[at].Etcd.Recovery.Pruned {
		return errNotPruned
	}
	return nil
}

var errNotPruned = errors.New("the lost hosts have not been removed from the cluster yet")
