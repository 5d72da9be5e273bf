package model

import (
	"errors"
	"fmt"
)

// ControlPlaneLost is an error if the cluster has existed, but its etcd hosts are all new. Bootstrapping etcd would then present
// the workers with an empty cluster that they trust, and their kubelets would stop every pod.
func (c Cluster) ControlPlaneLost() error {
	const restore = "`quorate etcd restore SNAPSHOT`"
	const giveUp = "To give up the cluster and its pods instead, run `quorate reset`"
	switch bootstrapped := c.Bootstrapped(); {
	case bootstrapped && c.onlyNewEtcdHosts():
		return errors.New("the hosts are marked as part of an existing cluster, but no etcd host in the file has its data. Run " + restore +
			"; if a restore was interrupted, run the same command again. " + giveUp)
	case bootstrapped:
		return nil
	case len(c.JoinedWorkers) > 0:
		return fmt.Errorf("%s joined this cluster earlier, but no etcd host in the file has its data, and an empty etcd would make the "+
			"kubelets stop all pods. Put a control plane node that still has its disk back in the file, or run %s, with the snapshot's "+
			"keys beside it. %s", c.JoinedWorkers[0], restore, giveUp)
	case c.KeysUnpacked:
		return errors.New("a control plane node has a cluster's keys that quorate did not put there, but no etcd host in the file has " +
			"that cluster's data. Run " + restore + ". To create a new cluster instead, move the keys away")
	}
	return nil
}

// onlyNewEtcdHosts reports whether every etcd host was observed to have neither etcd nor any of its data.
func (c Cluster) onlyNewEtcdHosts() (some bool) {
	for _, id := range c.critical {
		h := c.Hosts[id]
		if h.Etcd.Data.Is(true) || h.Etcd.Recovery.Aside || h.Etcd.Member.Not(NoMember) ||
			h.Roles.Has(EtcdHost) && !(h.Etcd.Data.Is(false) && h.Components[Etcd].Disk.Is("")) {
			return false
		}
		some = some || h.Roles.Has(EtcdHost)
	}
	return some
}

// OnlyDamagedData reports whether every etcd host was observed, and all the data on them is damaged. Only a snapshot helps then.
func (c Cluster) OnlyDamagedData() (damaged bool) {
	for _, id := range c.critical {
		h := c.Hosts[id]
		if h.Roles.Has(EtcdHost) && !h.Etcd.Damaged && !h.Etcd.Data.Is(false) {
			return false
		}
		damaged = damaged || h.Etcd.Damaged
	}
	return damaged
}
