package goal

import (
	"net/netip"
	"time"
)

// HostTraits are the observed facts about a host that its desired state depends on.
type HostTraits struct {
	CgroupV1   bool
	ResolvConf string
	CloudInit  bool
	SELinux    bool
	OldHost    bool // it is of CentOS 7's age
	// Docker means that its container runtime is Docker's unit, and PackagedRuntime that quorate runs its distribution's containerd.
	Docker, PackagedRuntime bool
	// RuntimeDropIns is the checksum of containerd's drop-ins, or "".
	RuntimeDropIns string
	// ReadOnlyUsr means that nothing can be written below /usr.
	ReadOnlyUsr bool
	// KubeletRoot is the root directory of a kubelet that has joined the cluster, or "".
	KubeletRoot string
	// KubeletClient is the link to an adopted kubelet's newest client certificate; "" for the layout's default.
	KubeletClient string
	// StreamModule is the path of nginx's stream module; "" for the layout's default.
	StreamModule string
	Interface    string // the network interface that has its internal address
	// Taken are the ports of former endpoints on which unmanaged load balancers listen.
	Taken         []string
	PodCIDR       string // the pod CIDR according to the host
	NodePodCIDR   string // the pod CIDR according to its Node object
	NodeSince     time.Time
	Address       string         // only for a host being removed: where its pods are reached until it is cleaned up
	SecondAddress string         // the same, in the other IP family
	Near          []netip.Prefix // the directly connected networks
	EtcdCluster   EtcdCluster
	// MayReturnStale means that the host is unreachable, is not an etcd member, and may come back with the data of a superseded cluster.
	// No client is routed to it.
	MayReturnStale bool
	// Blank means that the host has no trace of a cluster, other than what quorate put there. It is used only for adopted clusters.
	// Certs are its existing certificates and shared keys as PEM, keyed by path.
	Blank bool
	Certs map[string][]byte
	// Renewable maps the certificates that its hand-written units use to their keys.
	Renewable map[string]string
	// APIServer and Etcd are the versions on the host, and Brought the binaries that were uploaded to it.
	APIServer, Etcd string
	Brought         []string
	// NewMember means that it has no etcd member yet, or one that quorate added.
	NewMember bool
	// ElectionTimeout is that of its adopted etcd unit; "" when it sets none.
	ElectionTimeout string
	// EndpointAt are the addresses to which the endpoint's name resolves there, for a load balancer of kind local.
	// NamesLoopback means that quorate's block in its hosts file maps that name to loopback.
	EndpointAt    []string
	NamesLoopback bool
	// Listed are the names in that block.
	Listed []string
	// ServesAPIPort means that its quorate-lb listens on the API servers' port.
	ServesAPIPort bool
	// APIOffLoopback means that its API server's static pod listens only on the host's address, or will.
	APIOffLoopback bool
	// Restored means that it took part in a restore onto new hosts. Lost are the addresses that it has blocked since then.
	Restored bool
	Lost     []string
	// Moved is etcd.Recovery.Moved of a restore that is in progress on it.
	Moved map[string]string
	// Addresses are set if its address has changed.
	Addresses Addresses
}
