package model

// Bootstrapped reports whether etcd may ever have had quorum, and so may hold data that can be lost: a
// quorum lists a member, a host has the bootstrap marker, or so few hosts were observed that the others may
// have bootstrapped without them. It is always true for an adopted cluster.
func (c Cluster) Bootstrapped() bool {
	if c.Origins.Adopted() {
		return true
	}
	total, unseen := 0, 0
	for _, id := range c.critical {
		h := c.Hosts[id]
		if m := h.Etcd.Member.Or(NoMember); m == Voter || m == Learner {
			return true
		}
		if h.Etcd.Bootstrapped.Is(true) || h.Components[APIServer].Disk.Not("") {
			return true // an API server is installed only once etcd has quorum
		}
		if h.Roles.Has(EtcdHost) || h.Etcd.Member.Is(Unstarted) {
			total++
			if !h.Etcd.Bootstrapped.Known() {
				unseen++
			}
		}
	}
	return unseen > total/2
}

// Learner returns the host that is listed as a learner; etcd allows only one at a time.
func (c Cluster) Learner() (HostID, bool) {
	for _, id := range c.critical {
		if c.Hosts[id].Etcd.Member.Is(Learner) {
			return id, true
		}
	}
	return "", false
}

// AwaitsFirstStart reports whether a voter may start without data: it is an initial member, or could not join as a learner.
func (c Cluster) AwaitsFirstStart(h *Host) bool {
	return h.Etcd.Member.Is(Unstarted) && (h.Etcd.Bootstrapped.Is(false) || c.JoinsAsVoter())
}

// JoinsAsVoter reports whether etcd is too old for its next member to join as a learner.
func (c Cluster) JoinsAsVoter() bool {
	if c.NoLearners || !c.NoFirstLearner {
		return c.NoLearners
	}
	voters := 0
	for _, id := range c.critical {
		if c.Hosts[id].Etcd.Member.Is(Voter) {
			voters++
		}
	}
	return voters == 1
}
