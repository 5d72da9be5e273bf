package model

// frozen caches the hosts of an unchanging cluster, for callers that iterate over it repeatedly.
type frozen struct {
	ids   []HostID
	hosts map[HostID]*Host
}

// Frozen returns a read-only view of the cluster, on which Order and At do not allocate.
func (c Cluster) Frozen() Cluster {
	f := &frozen{c.IDs(), make(map[HostID]*Host, len(c.Hosts))}
	for id, h := range c.Hosts {
		f.hosts[id] = &h
	}
	c.frozen = f
	return c
}

// Order is like IDs, but the caller must not modify the result.
func (c Cluster) Order() []HostID {
	if c.frozen != nil {
		return c.frozen.ids
	}
	return c.IDs()
}

// At returns a host, or an empty one. The caller must not modify it.
func (c Cluster) At(id HostID) *Host {
	if c.frozen != nil && c.frozen.hosts[id] != nil {
		return c.frozen.hosts[id]
	}
	h := c.Hosts[id]
	return &h
}
