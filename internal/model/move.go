package model

// Move is the progress of a host whose address in the cluster file differs from the one that it is configured for. The zero value
// means that its address has not changed.
type Move struct {
	From Set[string] // its previous addresses; more than one if the address changed again during a move
	Gone bool        // it no longer has one of them
	// Begun means that the host has a record of the move, and that its control plane components were stopped. They start again only with
	// the new address.
	Begun bool
	// OldPeerURL means that etcd's member list has a previous address for its member, or may have because etcd has no quorum.
	OldPeerURL bool
	// NetworkRestarted means that kube-proxy and the network plugin have restarted, although the move could not be finished yet.
	NetworkRestarted bool
	// Finished means that it was finished while the host had both addresses. Only the certificates and the network pods remain.
	Finished bool
	// NoNodeIP means that it still has its previous address, and that its kubelet, which has no --node-ip, may keep reporting that.
	NoNodeIP bool
	// Followers are known while the move is waiting.
	Followers Followers
}

// Followers are the configurations that have the previous address of a host. They differ from the goal once its move has begun.
type Followers struct {
	Balancers HostSet // quorate-lb's list of etcd members
	// The rest are adopted.
	Files      HostSet // hosts files and kubeconfigs
	APIServers HostSet // --etcd-servers
	Members    HostSet // --initial-cluster
	Proxies    HostSet // the node-local nginx or HAProxy
	Kubeadm    bool    // the SANs and etcd endpoints in kubeadm's configuration
	Published  bool    // its endpoint, and the server in cluster-info
}

// PreviousAddressListed returns the state of an adopted component that has yet to follow the move of another host.
func PreviousAddressListed() Known[string] {
	return Is(ListsPrevious).Because("it lists a previous address")
}

// Active reports whether the host's address has changed, and the move is not finished.
func (m Move) Active() bool { return !m.From.IsEmpty() }

// Pending reports whether the host's address has changed, and the move has not begun.
func (m Move) Pending() bool { return m.Active() && !m.Begun }

// Waiting reports whether the move is pending on a host that still has its previous address, and so keeps serving there.
func (m Move) Waiting() bool { return m.Pending() && !m.Gone }

// Displaced returns the host whose member may still be in etcd's member list at the new address of id, as in a swap; "" if there is none.
func (c Cluster) Displaced(id HostID) HostID {
	for _, other := range c.critical {
		if m := c.Hosts[other].Move; other != id && m.OldPeerURL && m.From.Has(c.Hosts[id].Address) {
			return other
		}
	}
	return ""
}

// Redirect is the temporary nftables table that sends a host's etcd peer traffic from the members' previous addresses to their new ones.
type Redirect struct {
	Added bool        // since the last boot; its routes remain even if the rules were flushed
	Rules Set[string] // each is a previous address, "=", and the new address
}

// Redirects returns the rules that a host's member needs to reach the others while the member list has their previous addresses. They are
// needed only while no member is healthy, because quorum is enough to update the list.
func (c Cluster) Redirects(from HostID) (rules Set[string]) {
	for _, id := range c.critical {
		h := c.Hosts[id]
		if h.Etcd.Healthy.Is(true) {
			return Set[string]{}
		}
		if id == from || !h.Move.OldPeerURL {
			continue
		}
		for _, old := range h.Move.From.List() {
			rules = rules.With(old + "=" + h.Address)
		}
	}
	return rules
}
