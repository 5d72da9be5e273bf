package model

// PodsCanMove says that another node would take the pods of a host. A control plane that is no worker takes none of a worker's.
func (c Cluster) PodsCanMove(from HostID) bool {
	worker := c.Hosts[from].Roles.Has(Worker)
	for id, h := range c.Hosts {
		if id != from && h.Node.Registered.Is(true) && (h.Roles.Has(Worker) || h.Unlisted || !worker && h.Roles.Node()) {
			return true
		}
	}
	return false
}
