package model

import "fmt"

// ControlPlaneLost is an error if workers have outlived all of etcd's data. Bootstrapping etcd would then present them with
// an empty cluster that they trust, and their kubelets would stop every pod.
func (c Cluster) ControlPlaneLost() error {
	if len(c.JoinedWorkers) == 0 || c.Bootstrapped() {
		return nil
	}
	return fmt.Errorf("%s joined this cluster earlier, but no etcd host in the file has its data, and an empty etcd would make the "+
		"kubelets stop all pods. Put a control plane node that still has its disk back in the file; quorate cannot yet restore a "+
		"snapshot onto reinstalled hosts. To give up the cluster and its pods instead, run `quorate reset`", c.JoinedWorkers[0])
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
