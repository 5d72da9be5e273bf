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
	EtcdHost         // runs an etcd member: each control plane when stacked
	LoadBalancerHost // runs what stands in front of the API servers
	NoNode           // a control plane of others without a kubelet
)

// Has reports whether all of r are in the set.
func (s Role) Has(r Role) bool { return s&r == r }

// Node reports whether a host with these roles is a Kubernetes node.
func (s Role) Node() bool { return s&(ControlPlane|Worker) != 0 && s&NoNode == 0 }

// Component is one of the services that quorate runs on hosts.
type Component uint8

// The services, in the order in which a host gets them.
const (
	Containerd Component = iota
	Etcd
	APIServer
	ControllerManager
	Scheduler
	Nginx
	Balancer // quorate-lb
	HAProxy
	Keepalived // holds the virtual address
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
	Disk    Known[string] // digest of unit and files on the disk
	Running Known[string] // digest of what the running process has read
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
	Unstarted        // listed as voter, never started
	Learner
	Voter
)

func (m Member) String() string {
	return [...]string{"none", "unstarted", "learner", "voter"}[m]
}

// EtcdState is a host's part in etcd.
type EtcdState struct {
	Data         Known[bool]   // there is a data directory
	Bootstrapped Known[bool]   // this host knows that the cluster's etcd exists: it was ready here once, or the host was marked as joining
	Member       Known[Member] // by the member list of those who have quorum
	Healthy      Known[bool]   // this member serves (a learner: it is caught up)
	DataLost     bool          // its data was seen to be none with which it can go on
	Damaged      bool          // DataLost, and it cannot even be recovered from
	Fenced       HostSet       // hosts that this member has nothing to do with since a recovery
	Superseded   Set[string]   // ids of superseded clusters that this host knows
	Recovery     RecoveryState // a recovery whose survivor this host is
}

// NodeState is a host as the API server knows it.
type NodeState struct {
	Registered Known[bool]
	Ready      Known[bool]
	Configured Known[bool] // pod CIDR and labels are as wanted, and quorate has not cordoned it
	Drained    Known[bool] // quorate has cordoned it, and its pods have moved away
}

// Host is all that matters about one machine. It is comparable: equality of
// two hosts is ==.
type Host struct {
	Roles   Role
	Address string // internal address
	PodCIDR string

	Reached          Known[bool]        // it answered
	Unresponsive     bool               // it did not, and no connection to it could be made; else it could not be asked for another reason
	Obstacle         Known[string]      // what forbids to touch it; "" is nothing
	LeftOut          string             // why nothing is done on it although it answers; the rest goes on
	Packages         Known[Set[string]] // those missing, by the command that they bring
	System           Known[Installed]   // OS settings
	Binaries         Known[string]      // digest of the installed set
	Spares           string             // the version of the programs that lie ready to replace those of others; "": not the wanted ones
	Images           Known[Set[string]] // the wanted images that are there
	Keys             Known[Keys]
	Keyring          Keyring
	Agent            Installed        // the timer of quorate keep, on a host that answers
	Recorder         Installed        // the service that records the history of etcd, likewise
	BackupTo         string           // only in a goal: the location to which the timer uploads complete backups
	Certs            Known[Installed] // leaf certificates, by what they must be
	Components       [NumComponents]ComponentState
	Etcd             EtcdState
	Ready            Known[bool]      // its API server's /readyz
	ServesName       Known[bool]      // the certificate that its API server shows is good for the endpoint's name
	EndpointUp       Known[bool]      // an API server answered at the endpoint, tried from here; only where the balancer is somebody else's
	NameResolvesTo   Known[RouteKind] // the endpoint's name in its hosts file: LocalBalancer, SharedAddress, or NoRoute if absent
	AdminServer      Known[string]    // the server that its admin.conf names; "": it has none
	ProxyServer      Known[string]    // where its kube-proxy, a pod, is connected to, as host:port; "": none runs
	Via              Known[Route]     // how its kubelet reaches API servers; NoRoute while that does not run
	EtcdVia          Known[Route]     // how its API server reaches etcd; NoRoute while that does not run
	Backends         Known[HostSet]   // API servers behind the load balancer that it runs
	EtcdBackends     Known[HostSet]   // etcd members behind its front door
	VIPHeld          Known[bool]      // it may hold the virtual address, and a host that may does hold it, or none can yet
	Router           Known[bool]      // its quorate-lb takes part in the virtual address
	EtcdStale        bool             // its front door takes only members of an etcd cluster that was superseded
	EtcdUnresponsive Known[HostSet]   // hosts whose etcd does not answer it; asked only where something does not serve
	Node             NodeState
	Clean            Known[bool] // nothing of quorate is left on it
	Departed         Known[bool] // the cluster remembers it as a host that left the file
	Marked           Known[bool] // it bears the cluster's mark; asked in an adopted cluster only
	Origin           Origin      // who has set it up; of one that does not answer, by its name
	Pinned           string      // why its versions cannot be changed; "": they can
	ImageSource      string      // for plans: where its images come from if it first tries to pull them; "" if it does not
	KeepsPods        bool        // it is not drained for an upgrade
	Unlisted         bool        // a node or member of etcd that no file was seen to name: others have joined it, and it is theirs

	// KubeletServer is the server in an adopted kubelet's kubeconfig. For a kubelet that quorate installed, the server is part
	// of its running state.
	KubeletServer Known[string]
}

// Cluster is all that matters about a control plane, as a value.
type Cluster struct {
	Name  string
	Hosts map[HostID]Host
	// CAsCreated is whether the cluster's keys exist anywhere.
	CAsCreated Known[bool]
	// Generations are the newest key generations that any control plane node holds.
	Generations Generations
	// Leader is the host whose etcd member was the leader when queried, or "". It only affects the order of steps.
	Leader HostID
	// Conflict describes why the hosts disagree about which cluster this is.
	Conflict string
	// Addons are the applied cluster objects, by name of their group.
	Addons      map[string]Known[Installed]
	Published   Published
	MissingKeys MissingKeys
	ExpiredCA   ExpiredCA
	// Fixed are the clients that depend on one address, and FixedUnknown is why there may be more. No step changes them.
	Fixed        []FixedClient
	FixedUnknown string
	// DNSNodes are the nodes with a ready pod of the cluster's DNS, as observed; empty if they are not known.
	DNSNodes HostSet
	// JoinedWorkers have a kubelet with a certificate of this cluster, which proves that its etcd once existed.
	JoinedWorkers []HostID
	// KeysUnpacked is set if the cluster's keys exist only on hosts that quorate has not touched: they come from a backup.
	KeysUnpacked bool
	// KeepKeys is requested in addition to the file: removed hosts keep their copies of the cluster's keys and data.
	KeepKeys bool
	// Batch is how many workers may be drained at a time for an upgrade; at least one is.
	Batch int
	// Origins says who set up each component.
	Origins Origins
	// Recovery and its Survivor are requested in addition to the file.
	Recovery Recovery
	Survivor HostID

	// critical are the hosts whose loss can matter to others, sorted.
	critical []HostID
	// scratch is where Edit changes a host. It is shared as Hosts is, and nil
	// while it is in use.
	scratch *Host
	// frozen is nil once the cluster has changed.
	frozen *frozen
}

// New makes a cluster without hosts.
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
		// Never in place: clones share it.
		c.critical = slices.Concat(c.critical[:i], []HostID{id}, c.critical[i:])
	}
}

// Clone copies the value.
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
	if len(ids) == 1 { // the common case, without memory of its own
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

// Equal compares all that is observed, reasons included.
func (c Cluster) Equal(o Cluster) bool {
	return c.Name == o.Name && c.CAsCreated == o.CAsCreated && c.Conflict == o.Conflict && c.Published == o.Published &&
		maps.Equal(c.Hosts, o.Hosts) && maps.Equal(c.Addons, o.Addons)
}

// Edit changes one host of the cluster. The pointer is only valid during the call.
func (c *Cluster) Edit(id HostID, change func(*Host)) {
	h := c.scratch
	if c.scratch = nil; h == nil {
		h = new(Host) // once a plan, which edits hosts by the thousand
	}
	*h = c.Hosts[id]
	change(h)
	c.Put(id, *h)
	c.scratch = h
}

// IDs are the hosts' names, sorted.
func (c Cluster) IDs() []HostID { return slices.Sorted(maps.Keys(c.Hosts)) }

// Critical are the hosts whose loss can matter to others, sorted.
func (c Cluster) Critical() []HostID { return c.critical }

// IsCritical reports whether losing a host can affect other hosts.
func (c Cluster) IsCritical(id HostID) bool {
	_, found := slices.BinarySearch(c.critical, id)
	return found
}

// LocalLBs are the components that can be a host's front door.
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

// String is the host in one line, for test failures.
func (h Host) String() string {
	return fmt.Sprintf("%+v", struct {
		Reached Known[bool]
		Etcd    EtcdState
		Keys    Known[Keys]
	}{h.Reached, h.Etcd, h.Keys})
}
