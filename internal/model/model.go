package model

import (
	"fmt"
	"maps"
	"slices"
)

// HostID is a host's name in the cluster file.
type HostID string

// Role is what a host does in the cluster, as a set of bits.
type Role uint8

// The roles of the cluster file.
const (
	ControlPlane Role = 1 << iota
	Worker
	EtcdHost         // runs an etcd member; with stacked etcd, every control plane node does
	LoadBalancerHost // runs a load balancer for the API servers
	NoNode           // an adopted control plane host that has no kubelet
)

// Has reports whether all of r are in the set.
func (s Role) Has(r Role) bool { return s&r == r }

// Node reports whether a host with these roles is a Kubernetes node.
func (s Role) Node() bool { return s&(ControlPlane|Worker) != 0 && s&NoNode == 0 }

// Component is one of the services that quorate runs on hosts.
type Component uint8

// The components, in the order in which they are installed on a host.
const (
	Containerd Component = iota
	Etcd
	APIServer
	ControllerManager
	Scheduler
	Nginx
	Balancer // quorate-lb
	HAProxy
	Keepalived // holds the virtual IP
	PodNetwork
	Kubelet
	KubeProxy
	NumComponents
)

var componentNames = [NumComponents]string{
	"containerd", "etcd", "kube-apiserver", "kube-controller-manager",
	"kube-scheduler", "front-door", "quorate-lb", "haproxy", "keepalived", "pod-network", "kubelet", "kube-proxy",
}

// String returns the component's usual name, however it is run.
func (s Component) String() string { return componentNames[s] }

// ComponentState is the state of one service on one host. "" means known to be absent: no file on disk, or
// no running process.
type ComponentState struct {
	Disk    Known[string] // the digest of the unit and its files on disk
	Running Known[string] // the digest of the files that the running process loaded
	// Version is that of the running binary, or of the definition while it is stopped. It is "" if it is not reported, or if
	// quorate does not install the binary.
	Version string
	Pod     bool // the kubelet runs it, as a static pod
}

// Member is a host's status on etcd's member list.
type Member uint8

// The states of a member.
const (
	NoMember  Member = iota
	Unstarted        // listed as a voter, but never started
	Learner
	Voter
)

func (m Member) String() string {
	return [...]string{"none", "unstarted", "learner", "voter"}[m]
}

// EtcdState is the state of etcd on one host.
type EtcdState struct {
	Data         Known[bool]   // the data directory exists
	Bootstrapped Known[bool]   // the host has proof that etcd exists: it was once ready here, or the host was marked as joining
	Member       Known[Member] // according to the member list of the members that have quorum
	Healthy      Known[bool]   // the member serves requests; for a learner, it has caught up
	DataLost     bool          // its data was observed to be missing or unusable
	Damaged      bool          // DataLost, and the data cannot be used for a recovery either
	Fenced       HostSet       // the hosts that a recovery has fenced off from this member
	Superseded   Set[string]   // the IDs of the superseded clusters that are recorded on this host
	Recovery     RecoveryState // the recovery of which this host is the survivor
}

// NodeState is a host as the API server knows it.
type NodeState struct {
	Registered Known[bool]
	Ready      Known[bool]
	Configured Known[bool] // its pod CIDR and labels are as desired, and quorate has not cordoned it
	Drained    Known[bool] // quorate has cordoned it, and its pods have been evicted
}

// Host is the state of one machine. Hosts can be compared with ==.
type Host struct {
	Roles   Role
	Address string // internal address
	PodCIDR string

	Reached          Known[bool]        // the host responded
	Unresponsive     bool               // no connection could be made, as opposed to other failures, such as a rejected login
	Obstacle         Known[string]      // why the host must not be changed; "" if it may be
	LeftOut          string             // why the host is skipped although it responds; the rest of the plan proceeds
	Packages         Known[Set[string]] // the missing packages, each named by the command that it provides
	System           Known[Installed]   // OS settings
	Binaries         Known[string]      // the digest of the installed binaries
	Spares           string             // the version of the binaries staged to replace adopted ones; "" unless they are the desired ones
	Images           Known[Set[string]] // the desired images that are present
	Keys             Known[Keys]
	Keyring          Keyring
	Agent            Installed        // the maintenance timer; set only if the host responds
	Recorder         Installed        // the etcd history recorder; set only if the host responds
	BackupTo         string           // desired state only: where the maintenance timer uploads complete backups
	Certs            Known[Installed] // the leaf certificates; the digest covers their required contents
	InterimCerts     bool             // desired state only: they have a previous address until its move is finished
	Components       [NumComponents]ComponentState
	Etcd             EtcdState
	Move             Move
	Redirect         Redirect
	StaleAddresses   bool             // its adopted hosts file or API clients have the previous address of a host that moves
	SearchFailed     string           // why those files could not be searched; StaleAddresses is then set
	Ready            Known[bool]      // its API server's /readyz
	ServesName       Known[bool]      // its API server's certificate is valid for the endpoint's name
	EndpointUp       Known[bool]      // an API server responds at the endpoint from this host; only with an external load balancer
	NameResolvesTo   Known[RouteKind] // the endpoint's name in its hosts file: LocalBalancer, SharedAddress, or NoRoute if absent
	AdminServer      Known[string]    // the server in its admin.conf; "" if there is none
	ProxyServer      Known[string]    // the host:port that its kube-proxy pod is connected to; "" if none is running
	Via              Known[Route]     // how its kubelet reaches the API servers; NoRoute while the kubelet is stopped
	EtcdVia          Known[Route]     // how its API server reaches etcd; NoRoute while the API server is stopped
	Backends         Known[HostSet]   // the API servers behind the load balancer on this host
	EtcdBackends     Known[HostSet]   // the etcd members behind its node-local load balancer
	VIPHeld          Known[bool]      // it is a candidate for the virtual IP, and a candidate holds it or none can yet
	Router           Known[bool]      // its quorate-lb takes part in the virtual IP election
	EtcdStale        bool             // its node-local load balancer accepts only members of a superseded etcd cluster
	EtcdUnresponsive Known[HostSet]   // the hosts whose etcd does not respond to it; queried only if something is not serving
	KubeVIP          KubeVIPPod
	Node             NodeState
	Clean            Known[bool] // everything that quorate installed has been removed
	Departed         Known[bool] // the cluster has a record that the host was removed from the file
	Marked           Known[bool] // it has the marker file; queried only in adopted clusters
	Origin           Origin      // who set it up; inferred from its name if it does not respond
	Pinned           string      // why its versions cannot be changed; "" if they can
	ImageSource      string      // for display in plans: where it first tries to pull its images from; "" if it does not pull
	KeepsPods        bool        // it is not drained for an upgrade
	OldestKubelet    int         // the oldest minor version that its kubelet may keep for now; 0 if it must have the desired one
	Unlisted         bool        // an unmanaged node or etcd member: no cluster file is known to have listed it

	// KubeletServer is the server in an adopted kubelet's kubeconfig. For a kubelet that quorate installed, the server is part
	// of its running state.
	KubeletServer Known[string]
}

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
	// Conflict describes why the hosts disagree about which cluster this is.
	Conflict string
	// Addons are the objects applied to the cluster, keyed by the name of their group.
	Addons      map[string]Known[Installed]
	Published   Published
	MissingKeys MissingKeys
	ExpiredCA   ExpiredCA
	KubeVIP     KubeVIP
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
func (c *Cluster) Try(change func(*Cluster), look func(), ids ...HostID) {
	was := *c
	if len(ids) == 1 { // the common case, which needs no allocation
		h, there := c.Hosts[ids[0]]
		change(c)
		look()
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
	look()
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
		maps.Equal(c.Hosts, o.Hosts) && maps.Equal(c.Addons, o.Addons)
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

// LocalLBs are the components that can be a node-local load balancer.
var LocalLBs = []Component{Nginx, Balancer}

// Balancers are the components that may listen on the endpoint's port.
var Balancers = append([]Component{HAProxy}, LocalLBs...)

// HasLocalLB reports whether the host runs a node-local load balancer.
func (h *Host) HasLocalLB() bool { return slices.ContainsFunc(LocalLBs, h.Runs) }

// Carries reports whether the host can hold the virtual IP of the cluster's own load balancers and balance
// the traffic that arrives there.
func (h *Host) Carries() bool { return h.CarriesVIP() && h.VIPHeld.Is(true) }

// CarriesVIP reports whether the host participates in the virtual IP election, whether or not any host
// holds the address now.
func (h *Host) CarriesVIP() bool {
	return h.Runs(HAProxy) && h.Runs(Keepalived) || h.Runs(Balancer) && h.Router.Is(true)
}

// Up reports whether the host responded.
func (h Host) Up() bool { return h.Reached.Is(true) }

// Runs reports whether a service is known to be running.
func (h *Host) Runs(s Component) bool { return h.Components[s].Running.Not("") }

// String summarizes the host in one line, for test failures.
func (h Host) String() string {
	return fmt.Sprintf("%+v", struct {
		Reached Known[bool]
		Etcd    EtcdState
		Keys    Known[Keys]
	}{h.Reached, h.Etcd, h.Keys})
}
