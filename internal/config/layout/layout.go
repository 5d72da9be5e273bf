package layout

import (
	"net"
	"path"
	"strings"

	"quorate.dev/quorate/internal/model"
)

// Layout is where a cluster's components, and quorate's own files, lie on a
// host. All paths are absolute and hold no blank, quote or other character that
// a shell or systemd reads in its own way; see Validate.
type Layout struct {
	Own Own
	Bin string // the folder of the programs of components
	// Commands is a folder on everybody's path, with links to programs that people
	// call by hand.
	Commands string
	// OptCommands is the same for hosts whose /usr cannot be written.
	OptCommands string
	// Origins says who set up each component.
	Origins model.Origins
	// CRIO says that the container runtime is a CRI-O, which is the host's own.
	CRIO bool
	CNI  CNI
	PKI  PKI
	Etcd Etcd

	Kubernetes string // the folder of configuration that holds the keys, too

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

	// LocalLBUser is the system user of the hosts' own load balancers: addresses are
	// shared only between processes of one user, and they change places.
	LocalLBUser string

	UnitDir string // where unit files lie
	Units   [model.NumComponents]string
	// Foreign are the paths by which another installer's cluster is known.
	Foreign []string
	// PackageLocks are held by who works on a host's packages.
	PackageLocks []string
}

// Own is what quorate itself keeps on a host. It is the same in every flavour.
type Own struct {
	Config       string // its folder of configuration and marks
	Marker       string // names the cluster that the host belongs to
	ID           string // that cluster's id, on a control plane
	Runtime      string // names the socket of a container runtime that is the host's own
	Superseded   string // lists ids of superseded etcd clusters, one a line
	Bootstrapped string // an etcd has been ready on this host once
	Fence        string // nftables script that keeps hosts out of this one's etcd
	Unfenced     string // a fence was tried, and the host can put up none
	Recovery     string // a recovery of etcd whose survivor the host is
	Brought      string // lists the programs that came from other hosts of a cluster of hand-written units
	Stopped      string // folder of links to kept manifests, of static pods that others made and quorate stopped

	BinDir    string // its folder of programs
	Versions  string // of links that name a program and its version
	Tools     string // etcd's programs, on a host where others have etcd in an image only
	State     string // its folder of state that outlives a reboot
	Kept      string // what was replaced or set aside
	Snapshots string // of etcd
	Restore   string // the snapshot that is to be restored
	Store     string // programs and images by content
	Seed      string // a store that somebody else put there

	HandoverPort string // where a host listens for a moment to hand programs to another

	Run   string // locks, and what its own units read and print
	Stage string // files that are checked before they take effect

	Modules     string // kernel modules to load at boot
	Sysctls     string
	SysctlsLast string // the same again, where a later file undoes it
	Crictl      string // configuration of crictl

	// On a host with cloud-init, which may write the hosts file anew:
	Names     string // the script that enters the cluster's names again
	NamesUnit string // runs it
	NamesHook string // by which cloud-init's units start that one

	Keep Keep
}

// Pair is a certificate with its key.
type Pair struct{ Cert, Key string }

// PKI is where keys and certificates lie.
type PKI struct {
	Dir                      string
	CA, EtcdCA, FrontProxyCA Pair
	SAKey, SAPub             string // the service-account key, and its public half
	Encryption               string // the API server's encryption configuration
	Conf                     string // the folder of kubeconfigs that hold their certificate
	EtcdClient, APIClient    Pair   // by which a host may ask its own etcd and API server
	// Unencrypted says that the cluster does not encrypt secrets: there is no such
	// configuration.
	Unencrypted bool
	// KeyElsewhere says that the key of CA lies on no host.
	KeyElsewhere bool
	// NoEtcdCAKey says that others run etcd and keep its authority. Control planes
	// have that one's certificate, and EtcdClient, which they share.
	NoEtcdCAKey bool
	// EtcdUnit means that etcd is an adopted unit beside kubeadm. The unit names its own certificates, and every client on a
	// host uses EtcdClient.
	EtcdUnit bool `json:",omitempty"`
}

// EtcdDir is the folder of etcd's part of the keys.
func (p PKI) EtcdDir() string { return path.Dir(p.EtcdCA.Cert) }

// Leaf is where the certificate of a name lies (the names are package pki's).
// The names that kubeadm has, too, lie at kubeadm's paths.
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

// ConfFile is where the kubeconfig of a name lies that holds its certificate.
func (p PKI) ConfFile(name string) string { return path.Join(p.Conf, name+".conf") }

// CNI is where the runtime finds network plugins.
type CNI struct {
	Bin   string
	Conf  string
	State string // what the plugins remember
	// Others are the folders where runtimes of others look for plugins.
	Others []string
	// Flannel and Calico are where these plugins store what they know about their node.
	Flannel, Calico string
}

// Etcd is where a member lies, and the ports it listens on.
type Etcd struct {
	Data      string // its data folder
	Log       string // the folder of its log, which is inside that by default
	Initial   string // environment with the initial member list
	Bootstrap string // overrides Initial for one start; a reboot takes it away

	ClientPort, PeerPort, MetricsPort string
	// Local is the loopback address on which it listens, as URLs have it.
	Local string
}

// Member is the folder inside Data that a member makes.
func (e Etcd) Member() string { return e.Data + "/member" }

// ClientURL is where the member at an address serves clients.
func (e Etcd) ClientURL(address string) string { return https(address, e.ClientPort) }

// PeerURL is where the member at an address serves its peers.
func (e Etcd) PeerURL(address string) string { return https(address, e.PeerPort) }

// APIServer is where an API server's files lie, and its port.
type APIServer struct {
	AuditPolicy, AuditLog, Authentication string
	Admission                             string // configuration of admission plugins
	Logs                                  string // the folder of AuditLog, all its own
	Run                                   string // its own folder of what a reboot takes away
	Port                                  string
}

// URL is where the API server at an address serves.
func (a APIServer) URL(address string) string { return https(address, a.Port) }

// ControllerManager is where a controller-manager's files lie, and its port.
type ControllerManager struct{ Kubeconfig, Port string }

// Scheduler is where a scheduler's files lie, and its port.
type Scheduler struct{ Kubeconfig, Config, Port string }

// Nginx is where the node-local load balancer's files lie, and the port on
// loopback that tells its health.
type Nginx struct {
	Binary   string
	Stream   string // its stream module
	Stream64 string // the same on distributions with /usr/lib64 (those with dnf)
	Config   string
	Run      string

	HealthPort string
}

// Balancer is where quorate-lb's files lie (Leaving names the backends that leave
// its ways for a while), and its ports on loopback: the one that tells its
// health, and the one where it leads an API server to etcd. Failover is the unit file of its second process.
type Balancer struct{ Config, Leaving, Failover, HealthPort, EtcdPort string }

// HAProxy is where the files of a HAProxy lie, and its port on loopback that tells
// its health.
type HAProxy struct {
	Binary string
	Config string
	Login  string // environment with the login of the statistics page
	Run    string

	HealthPort string
}

// Keepalived is where the files of a Keepalived lie.
type Keepalived struct {
	Binary  string
	Config  string
	Run     string
	Applied string // the digest of what it has read last
}

// PodNetwork is where the files of quorate's own pod network lie.
type PodNetwork struct {
	Conflist   string
	Routes     string
	Masquerade string
	Tunnels    string
	Run        string
	Applied    string // a copy of Routes as last applied
	Watch      string // the unit that puts routes back
}

// Containerd is where the container runtime's files lie.
type Containerd struct {
	Config, Socket string
	Root, State    string // what outlives a reboot, and what does not
	Images         string // changes whenever its images do
	Opt            string // where it expects programs of its own
	Registries     string // where people say how registries are reached
}

// Endpoint is the socket as kubeadm names it: criSocket.
func (c Containerd) Endpoint() string { return "unix://" + c.Socket }

// Is says that an endpoint is this socket. kubeadm's documentation names it by the
// older path.
func (c Containerd) Is(endpoint string) bool {
	return strings.Replace(endpoint, "unix:///var/run/", "unix:///run/", 1) == c.Endpoint()
}

// Kubelet is where a kubelet's files lie, and its ports.
type Kubelet struct {
	Root       string
	Config     string
	Flags      string // environment with the flags that are the host's own, as kubeadm writes it
	Instance   string // what of the configuration is the host's own, for kubeadm
	Kubeconfig string
	Bootstrap  string // the kubeconfig by which it asks for its first certificate
	ClientPEM  string // the link it keeps on its newest client certificate
	Manifests  string // static pods
	Patches    string // of manifests that kubeadm writes
	PodLogs    string // logs of containers by pod
	Logs       string // links to them by container
	Plugins    string // volume plugins
	Port       string
	HealthPort string
}

// KubeProxy is where a kube-proxy's files lie, and its ports.
type KubeProxy struct{ Root, Config, Kubeconfig, HealthPort, MetricsPort string }

// Unit is the name of a component's unit, without ".service".
func (l Layout) Unit(c model.Component) string { return l.Units[c] }

// Service is the name of a component's unit.
func (l Layout) Service(c model.Component) string { return l.Units[c] + ".service" }

// UnitPath is where the file of a component's unit lies.
func (l Layout) UnitPath(c model.Component) string { return l.UnitDir + "/" + l.Service(c) }

// Binary is the path of a program.
func (l Layout) Binary(name string) string { return l.Bin + "/" + name }

// Ports are the TCP ports that a component listens on, but for the front door's
// own, which the cluster file names.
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

// Loopback is the address at which a host reaches itself; in scripts $IP_LOOPBACK.
const Loopback = "127.0.0.1"

// Loopback6 is where kubeadm has etcd listen on hosts with IPv6.
const Loopback6 = "[::1]"
