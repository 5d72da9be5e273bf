package model

import (
	"maps"
	"slices"
)

// Cluster is the state of a whole cluster: its hosts, and the cluster-wide facts.
type Cluster struct {
	Name  string
	Hosts map[HostID]Host
	// CAsCreated is true if the cluster's keys exist on any host.
	CAsCreated Known[bool]
	// Generations are the newest key generations that any control plane node holds.
	Generations Generations
	// Leader is the host whose etcd member was the leader when queried, or "". It only affects the order of steps.
	Leader HostID
	// NoLearners is set if etcd is so old that members can only join as voters.
	NoLearners bool
	// NoFirstLearner is set if etcd cannot promote a learner while it has a single voter.
	NoFirstLearner bool
	// Conflict describes why the hosts disagree about which cluster this is.
	Conflict string
	// Addons are the objects applied to the cluster, keyed by the name of their group.
	Addons      map[string]Known[Installed]
	Published   Published
	MissingKeys MissingKeys
	ExpiredCA   ExpiredCA
	KubeVIP     KubeVIP
	Writes      Writes
	// Fixed are the clients that depend on one address, and FixedUnknown is why there may be more. No step changes them.
	Fixed        []FixedClient
	FixedUnknown string
	// DNSNodes are the nodes with a ready pod of the cluster's DNS, as observed; empty if they are not known.
	DNSNodes HostSet
	// JoinedWorkers have a kubelet with a certificate of this cluster, which proves that its etcd once existed.
	JoinedWorkers []HostID
	// KeysUnpacked is set if the cluster's keys exist only on hosts that quorate has not touched: they come from a backup.
	KeysUnpacked bool
	// KeepKeys leaves removed hosts their copies of the cluster's keys and data. It does not come from the cluster file.
	KeepKeys bool
	// Batch is how many workers may be drained at a time for an upgrade. Zero means one.
	Batch int
	// Origins records who set up each component.
	Origins Origins
	// Recovery is the requested recovery, and Survivor its host. Neither comes from the cluster file.
	Recovery Recovery
	Survivor HostID

	// critical are the hosts whose loss can affect other hosts, sorted.
	critical []HostID
	// scratch is the buffer in which Edit changes a host. Copies of the Cluster share it, like Hosts. It is nil while in use.
	scratch *Host
	// frozen is nil once the cluster has changed.
	frozen *frozen
}

// New returns a cluster without hosts.
func New(name string) Cluster {
	return Cluster{Name: name, Hosts: map[HostID]Host{}, Addons: map[string]Known[Installed]{}}
}

// Put adds or replaces a host.
func (c *Cluster) Put(id HostID, h Host) {
	c.Hosts[id], c.frozen = h, nil
	if h.Roles&(ControlPlane|EtcdHost|LoadBalancerHost) != 0 || h.Etcd.Member.Not(NoMember) || h.Runs(APIServer) || h.Carries() {
		c.addCritical(id)
	}
	for _, w := range [...]Route{h.Via.Or(Route{}), h.EtcdVia.Or(Route{})} {
		for _, carrier := range w.Carriers.List() {
			c.addCritical(carrier)
		}
	}
}

func (c *Cluster) addCritical(id HostID) {
	if i, found := slices.BinarySearch(c.critical, id); !found {
		// Do not insert in place: clones share the slice.
		c.critical = slices.Concat(c.critical[:i], []HostID{id}, c.critical[i:])
	}
}

// Clone returns a copy whose hosts and add-ons can be changed independently.
func (c Cluster) Clone() Cluster {
	c.Hosts = maps.Clone(c.Hosts)
	c.Addons = maps.Clone(c.Addons)
	c.scratch, c.frozen = nil, nil
	return c
}

// Try applies a change to some hosts and to the cluster-wide facts, inspects the result, and reverts it. It
// is a cheap alternative to Clone. A change must not modify Addons in place.
func (c *Cluster) Try(change func(*Cluster), inspect func(), ids ...HostID) {
	was := *c
	if len(ids) == 1 { // the common case, which needs no allocation
		h, there := c.Hosts[ids[0]]
		change(c)
		inspect()
		was.scratch = c.scratch
		*c = was
		c.restore(ids[0], h, there)
		return
	}
	hosts, there := make([]Host, len(ids)), make([]bool, len(ids))
	for i, id := range ids {
		hosts[i], there[i] = c.Hosts[id]
	}
	change(c)
	inspect()
	was.scratch = c.scratch
	*c = was
	for i, id := range ids {
		c.restore(id, hosts[i], there[i])
	}
}

func (c *Cluster) restore(id HostID, h Host, there bool) {
	if there {
		c.Hosts[id] = h
	} else {
		delete(c.Hosts, id)
	}
}

// Only returns the cluster reduced to one host: everything that a step on that host may read and write in
// its Effect.
func (c Cluster) Only(id HostID) Cluster {
	one := c
	one.Hosts = map[HostID]Host{}
	one.Addons = maps.Clone(c.Addons)
	one.critical, one.scratch, one.frozen = nil, nil, nil
	if h, ok := c.Hosts[id]; ok {
		one.Put(id, h)
	}
	return one
}

// Equal reports whether two clusters have the same hosts, add-ons and main cluster-wide facts, including the reasons for unknown values.
func (c Cluster) Equal(o Cluster) bool {
	return c.Name == o.Name && c.CAsCreated == o.CAsCreated && c.Conflict == o.Conflict && c.Published == o.Published &&
		c.Writes == o.Writes && maps.Equal(c.Hosts, o.Hosts) && maps.Equal(c.Addons, o.Addons)
}

// Edit changes one host of the cluster. The pointer is only valid during the call.
func (c *Cluster) Edit(id HostID, change func(*Host)) {
	h := c.scratch
	if c.scratch = nil; h == nil {
		h = new(Host) // allocated once per plan, which makes thousands of edits
	}
	*h = c.Hosts[id]
	change(h)
	c.Put(id, *h)
	c.scratch = h
}

// IDs returns the hosts' names, sorted.
func (c Cluster) IDs() []HostID { return slices.Sorted(maps.Keys(c.Hosts)) }

// Critical returns the hosts whose loss can affect other hosts, sorted.
func (c Cluster) Critical() []HostID { return c.critical }

// IsCritical reports whether losing a host can affect other hosts.
func (c Cluster) IsCritical(id HostID) bool {
	_, found := slices.BinarySearch(c.critical, id)
	return found
}

// Unmarked returns the hosts of an adopted cluster that have no marker file yet, sorted.
func (c Cluster) Unmarked() []HostID {
	return slices.DeleteFunc(c.IDs(), func(id HostID) bool { return !c.Hosts[id].Marked.Is(false) })
}
