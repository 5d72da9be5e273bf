package model

// Recovery is the choice of data from which etcd restarts as a new single-member cluster. It is recorded on
// the survivor before anything is moved aside.
type Recovery struct {
	ID         string      // of the new etcd cluster, in hexadecimal; "": there is no recovery
	Own        bool        // with the data of the survivor's own member; else with a snapshot
	Supersedes Set[string] // ids of the clusters that end with it
	Others     HostSet     // hosts that had to do with those: a fence keeps them from the new etcd
	// NewHosts are the control plane nodes and etcd hosts that a restore sets up from nothing. It is empty unless the restore
	// needs one of them, as its survivor or to hold the cluster's keys.
	NewHosts HostSet
}

// RecoveryState is the progress of a recovery on its survivor.
type RecoveryState struct {
	Chosen   Recovery // as it is recorded there
	Staged   bool     // its data lies ready beside etcd's, and nothing was added to that since
	InPlace  bool     // etcd's data is of the new cluster
	Aside    bool     // what etcd held before lies beside it, not yet where it is kept
	Unfenced bool     // the host can put up no fence; that was tried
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
