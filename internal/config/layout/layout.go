package layout

import (
	"net"
	"path"
	"strings"

	"quorate.dev/quorate/internal/model"
)

// Layout holds the locations of a cluster's components, and of quorate's own files, on a host. All paths are absolute and contain no
// spaces, quotes or other characters that a shell or systemd would interpret; see Validate.
type Layout struct {
	Own Own
	Bin string // the directory of the components' binaries
	// Commands is a directory in every user's PATH, with links to the binaries that people run manually.
	Commands string
	// OptCommands replaces Commands on hosts with a read-only /usr.
	OptCommands string
	// Origins records who set up each component.
	Origins model.Origins
	// CRIO means that the container runtime is CRI-O, which quorate does not manage.
	CRIO bool
	CNI  CNI
	PKI  PKI
	Etcd Etcd

	Kubernetes string // the configuration directory, which also holds the keys

	APIServer         APIServer
	ControllerManager ControllerManager
	Scheduler         Scheduler
	Nginx             Nginx
	Balancer          Balancer
	HAProxy           HAProxy
	Keepalived        Keepalived
	PodNetwork        PodNetwork
	Containerd        Containerd
	Kubelet           Kubelet
	KubeProxy         KubeProxy

	// LocalLBUser is the system user of all node-local load balancers. One kind can replace another, and only processes of the same user
	// can share a listening address.
	LocalLBUser string

	UnitDir string // the directory of unit files
	Units   [model.NumComponents]string
	// Foreign lists paths that indicate another installer's cluster.
	Foreign []string
	// PackageLocks are the lock files of the host's package manager.
	PackageLocks []string
}

// Own holds the paths of quorate's own files on a host. It is the same in every flavour.
type Own struct {
	Config       string // the directory of configuration and marker files
	Marker       string // names the cluster that the host belongs to
	ID           string // that cluster's ID, on a control plane node
	Runtime      string // names the socket of an unmanaged container runtime
	Superseded   string // lists the IDs of superseded etcd clusters, one per line
	Bootstrapped string // exists once etcd has been ready on this host
	Fence        string // nftables script that fences other hosts off from this host's etcd
	FenceUnit    string // the unit that loads it at boot
	Unfenced     string // exists if fencing was attempted and the host does not support it
	Recovery     string // records an etcd recovery in which this host is the survivor
	Roll         string // the record of the latest roll, on control plane nodes
	Rolls        string // the scripts of rolls, with their output
	Move         string // records the previous address of a host until its move is finished
	Redirect     string // nftables script that redirects etcd's peer traffic during a move
	Brought      string // lists the binaries copied from other hosts of a cluster with hand-written units
	Stopped      string // directory of links to the backed-up manifests of adopted static pods that quorate stopped

	BinDir    string // the directory of binaries
	Versions  string // directory of links that record each binary's version
	Tools     string // etcd's binaries, on a host whose adopted etcd exists only as an image
	State     string // the directory of persistent state
	Kept      string // backups of replaced files and old data
	Snapshots string // etcd snapshots
	Restore   string // the snapshot to restore
	Store     string // content-addressed binaries and images
	Seed      string // a preinstalled store

	HandoverPort string // where a host briefly listens to serve artifacts to another host

	Run   string // locks, and the input and output of quorate's units
	Stage string // files that are validated before they take effect

	Modules     string // kernel modules to load at boot
	Sysctls     string
	SysctlsLast string // a copy of Sysctls, for hosts where a later file overrides it
	Crictl      string // configuration of crictl

	// For hosts with cloud-init, which may rewrite /etc/hosts:
	Names     string // the script that restores the cluster's entries
	NamesUnit string // the unit that runs it
	NamesHook string // the drop-in that makes cloud-init's units start that unit

	Keep Keep
}

// Pair is a certificate with its key.
type Pair struct{ Cert, Key string }

// PKI holds the paths of keys and certificates.
type PKI struct {
	Dir                      string
	CA, EtcdCA, FrontProxyCA Pair
	SAKey, SAPub             string // the service account key pair
	Encryption               string // the API server's encryption configuration
	Conf                     string // the directory of kubeconfigs with embedded certificates
	EtcdClient, APIClient    Pair   // for querying the host's own etcd and API server
	// Unencrypted means that the cluster does not encrypt secrets, so Encryption does not exist.
	Unencrypted bool
	// EncryptionOptional means that Encryption may not exist yet, because encryption is being switched on in an adopted cluster.
	EncryptionOptional bool `json:",omitempty"`
	// KeyElsewhere means that the key of CA is not stored on any host.
	KeyElsewhere bool
	// NoEtcdCAKey means that etcd and its CA are unmanaged. Control plane nodes have only the CA certificate and a shared EtcdClient.
	NoEtcdCAKey bool
	// EtcdCAKeyOptional means that EtcdClient serves for queries if the key of EtcdCA is missing.
	EtcdCAKeyOptional bool `json:",omitempty"`
	// EtcdUnit means that etcd is an adopted unit beside kubeadm. The unit names its own certificates, and every client on a
	// host uses EtcdClient.
	EtcdUnit bool `json:",omitempty"`
}

// EtcdDir returns the directory of etcd's keys and certificates.
func (p PKI) EtcdDir() string { return path.Dir(p.EtcdCA.Cert) }

// Leaf returns the paths of a leaf certificate, given its name in package pki. Certificates that kubeadm also has are at kubeadm's paths.
func (p PKI) Leaf(name string) Pair {
	if p.EtcdUnit && (name == "apiserver-etcd-client" || name == "etcd-healthcheck-client") {
		return p.EtcdClient
	}
	base := path.Join(p.Dir, name)
	if rest, ok := strings.CutPrefix(name, "etcd-"); ok {
		base = path.Join(p.EtcdDir(), rest)
	}
	return Pair{Cert: base + ".crt", Key: base + ".key"}
}

// ConfFile returns the path of the kubeconfig that embeds the named certificate.
func (p PKI) ConfFile(name string) string { return path.Join(p.Conf, name+".conf") }

// CNI is where the runtime finds network plugins.
type CNI struct {
	Bin   string
	Conf  string
	State string // the plugins' state
	// Others are the directories in which unmanaged runtimes look for plugins.
	Others []string
	// Flannel and Calico are where these plugins store what they know about their node.
	Flannel, Calico string
}

// Etcd holds the paths and ports of an etcd member.
type Etcd struct {
	Data      string // the data directory
	Log       string // the WAL directory, inside Data by default
	Initial   string // environment file with the initial member list
	Bootstrap string // overrides Initial for one start; does not survive a reboot

	ClientPort, PeerPort, MetricsPort string
	// Local is the loopback address that the member listens on, in URL form.
	Local string

	Clients, Peers Listener `json:",omitzero"`
}

// Listener is how an adopted etcd differs from one that serves TLS on its host's address.
type Listener struct{ Plain, OnLoopback bool }

// Address returns the address that it listens on, given that of its host.
func (l Listener) Address(host string) string {
	if l.OnLoopback {
		return Loopback
	}
	return host
}

func (l Listener) scheme() string {
	if l.Plain {
		return "http"
	}
	return "https"
}

func (l Listener) url(host, port string) string {
	return l.scheme() + "://" + net.JoinHostPort(l.Address(host), port)
}

// Member returns the directory that a member creates inside Data.
func (e Etcd) Member() string { return e.Data + "/member" }

// ClientURL returns the client URL of the member at address.
func (e Etcd) ClientURL(address string) string { return e.Clients.url(address, e.ClientPort) }

// PeerURL returns the peer URL of the member at address.
func (e Etcd) PeerURL(address string) string { return e.Peers.url(address, e.PeerPort) }

// APIServer holds the paths and port of kube-apiserver.
type APIServer struct {
	AuditPolicy, AuditLog, Authentication string
	Admission                             string // configuration of admission plugins
	Logs                                  string // the dedicated directory of AuditLog
	Run                                   string // its runtime directory
	Port                                  string
	OnlyHealthz                           bool // it predates /readyz
}

// ReadyPath returns the path of the readiness check.
func (a APIServer) ReadyPath() string {
	if a.OnlyHealthz {
		return "/healthz"
	}
	return "/readyz"
}

// URL returns the URL of the API server at address.
func (a APIServer) URL(address string) string { return https(address, a.Port) }

// ControllerManager holds the kubeconfig path and port of kube-controller-manager.
type ControllerManager struct{ Kubeconfig, Port string }

// Scheduler holds the paths and port of kube-scheduler.
type Scheduler struct{ Kubeconfig, Config, Port string }

// Nginx holds the paths of nginx as a node-local load balancer, and its health port on loopback.
type Nginx struct {
	Binary   string
	Stream   string // its stream module
	Stream64 string // the same on distributions with /usr/lib64 (those with dnf)
	Config   string
	Run      string

	HealthPort string
}

// Balancer holds quorate-lb's paths and loopback ports. Leaving lists the backends that are temporarily drained, Failover is the unit
// file of the failover process, and EtcdPort is where the local API server connects to reach etcd.
type Balancer struct{ Config, Leaving, Failover, HealthPort, EtcdPort string }

// HAProxy holds HAProxy's paths, and its health port on loopback.
type HAProxy struct {
	Binary string
	Config string
	Login  string // environment file with the credentials for the statistics page
	Run    string

	HealthPort string
}

// Keepalived holds Keepalived's paths.
type Keepalived struct {
	Binary  string
	Config  string
	Run     string
	Applied string // the digest of the configuration that it last loaded
}

// PodNetwork holds the paths of quorate's built-in pod network.
type PodNetwork struct {
	Conflist   string
	Routes     string
	Masquerade string
	Tunnels    string
	Run        string
	Applied    string // a copy of Routes as last applied
	Watch      string // the unit that restores lost routes
}

// Containerd holds the paths of the container runtime.
type Containerd struct {
	Config, Socket string
	Root, State    string // persistent and runtime state
	Images         string // changes whenever its images do
	Opt            string // where it looks for its own additional binaries
	Registries     string // user-provided registry configuration
}

// Endpoint returns the socket in the form of kubeadm's criSocket.
func (c Containerd) Endpoint() string { return "unix://" + c.Socket }

// Is reports whether endpoint refers to this socket. It accepts the older path under /var/run, which kubeadm's documentation uses.
func (c Containerd) Is(endpoint string) bool {
	return strings.Replace(endpoint, "unix:///var/run/", "unix:///run/", 1) == c.Endpoint()
}

// Kubelet holds the kubelet's paths and ports.
type Kubelet struct {
	Root       string
	Data       string `json:",omitempty"` // its --root-dir, with the pods' volumes, if that is not Root
	Config     string
	Flags      string // environment file with the host-specific flags, as kubeadm writes it
	Instance   string // the host-specific part of the configuration, for kubeadm
	Kubeconfig string
	Bootstrap  string // the kubeconfig for TLS bootstrapping
	ClientPEM  string // the kubelet's link to its newest client certificate
	Manifests  string // static pods
	Patches    string // patches for kubeadm's manifests
	PodLogs    string // container logs, by pod
	Logs       string // links to them by container
	Plugins    string // volume plugins
	Port       string
	HealthPort string
}

// KubeProxy holds kube-proxy's paths and ports.
type KubeProxy struct{ Root, Config, Kubeconfig, HealthPort, MetricsPort string }

// Unit returns the name of a component's unit, without ".service".
func (l Layout) Unit(c model.Component) string { return l.Units[c] }

// Service returns the full name of a component's unit.
func (l Layout) Service(c model.Component) string { return l.Units[c] + ".service" }

// UnitPath returns the path of a component's unit file.
func (l Layout) UnitPath(c model.Component) string { return l.UnitDir + "/" + l.Service(c) }

// Binary returns the path of the named binary.
func (l Layout) Binary(name string) string { return l.Bin + "/" + name }

// Ports returns the TCP ports that a component listens on. It omits a load balancer's API port, which the cluster file sets.
func (l Layout) Ports(c model.Component) []string {
	switch c {
	case model.Etcd:
		return []string{l.Etcd.ClientPort, l.Etcd.PeerPort, l.Etcd.MetricsPort}
	case model.APIServer:
		return []string{l.APIServer.Port}
	case model.ControllerManager:
		return []string{l.ControllerManager.Port}
	case model.Scheduler:
		return []string{l.Scheduler.Port}
	case model.Nginx:
		return []string{l.Nginx.HealthPort}
	case model.Balancer:
		return []string{l.Balancer.HealthPort, l.Balancer.EtcdPort}
	case model.HAProxy:
		return []string{l.HAProxy.HealthPort}
	case model.Kubelet:
		return []string{l.Kubelet.Port, l.Kubelet.HealthPort}
	case model.KubeProxy:
		return []string{l.KubeProxy.HealthPort, l.KubeProxy.MetricsPort}
	}
	return nil
}

func https(address, port string) string { return "https://" + net.JoinHostPort(address, port) }

// Loopback is the IPv4 loopback address; scripts have it as $IP_LOOPBACK.
const Loopback = "127.0.0.1"

// Loopback6 is where kubeadm has etcd listen on hosts with IPv6.
const Loopback6 = "[::1]"
