package model

// Recovery is the choice of data from which etcd restarts as a new single-member cluster. It is recorded on
// the survivor before anything is moved aside.
type Recovery struct {
	ID         string      // the new etcd cluster's ID in hexadecimal; "" if there is no recovery
	Own        bool        // the data comes from the survivor's own member rather than a snapshot
	Supersedes Set[string] // the IDs of the clusters that it replaces
	Others     HostSet     // the hosts that used those clusters, which are fenced off from the new one
	// NewHosts are the control plane nodes and etcd hosts that a restore sets up from nothing. It is empty unless the restore
	// needs one of them, as its survivor or to hold the cluster's keys.
	NewHosts HostSet
	Moved    bool // the snapshot is from before a control plane node's address changed
}

// RecoveryState is the progress of a recovery on its survivor.
type RecoveryState struct {
	Chosen   Recovery // as recorded on the survivor
	Staged   bool     // the new data directory is ready next to the old one, which has not changed since
	InPlace  bool     // etcd's data directory belongs to the new cluster
	Aside    bool     // the old data directory has been renamed, but not yet moved to the backups
	Unfenced bool     // fencing was attempted, but the host does not support it
	Pruned   bool     // after a restore onto new hosts: the lost hosts were removed from the restored data
}

// IsBinding reports whether the recovery can no longer be abandoned, because etcd's data has been moved
// aside.
func (r RecoveryState) IsBinding() bool { return r.Chosen.ID != "" && (r.Aside || r.InPlace) }

// Recovering returns the recovery in progress and its survivor: the requested one, or one that was
// interrupted after it became binding. A recovery is over once the survivor has recorded which clusters are
// superseded, which is its last step; the other hosts then join.
func (c Cluster) Recovering(want Cluster) (r Recovery, at HostID, ok bool) {
	r, at = want.Recovery, want.Survivor
	if at == "" {
		for _, id := range c.critical {
			if h := c.Hosts[id]; h.Up() && h.Etcd.Recovery.IsBinding() && !h.recovered(h.Etcd.Recovery.Chosen) {
				r, at = h.Etcd.Recovery.Chosen, id
				break
			}
		}
	}
	h := c.Hosts[at]
	return r, at, at != "" && !h.recovered(r)
}

func (h *Host) recovered(r Recovery) bool {
	return h.Etcd.Recovery.InPlace && r.Supersedes.Without(h.Etcd.Superseded).IsEmpty()
}

// IsParty reports whether the host is reachable and belongs to this cluster. A recovery stops the users of
// the old etcd on such hosts, and leaves hosts without the cluster's keys alone.
func (h *Host) IsParty() bool {
	k, known := h.Keys.Get()
	return h.Up() && known && (k == SharedKeys || k == PublicKeys || k == PartialKeys)
}

// Restoring returns the survivor of a restore onto new hosts, from the swap until its record is removed.
func (c Cluster) Restoring() (HostID, bool) {
	for _, id := range c.critical {
		if r := c.Hosts[id].Etcd.Recovery; r.InPlace && !r.Chosen.NewHosts.IsEmpty() {
			return id, true
		}
	}
	return "", false
}
