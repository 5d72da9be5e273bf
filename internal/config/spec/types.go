package spec

// The file's types carry all that is known about a key, once: the comment is
// its description in the JSON Schema, `default` what an absent key means, and
// `enum` the closed set of its values (or, with `keys`, of a map's keys).

// Cluster is the whole file.
type Cluster struct {
	APIVersion string   `json:"apiVersion" enum:"quorate.dev/v1alpha1"` // the version of the file format
	Kind       string   `json:"kind" enum:"Cluster"`                    // what the file describes
	Metadata   Metadata `json:"metadata"`
	Spec       Spec     `json:"spec"`
}

// Metadata names the cluster.
type Metadata struct {
	// At most 63 lowercase letters, digits and dashes. Cannot be changed later.
	Name string `json:"name"`
}

// Spec is the desired state of the cluster.
type Spec struct {
	Kubernetes Kubernetes `json:"kubernetes"`
	// The name:port that all clients use to reach the API servers. Use a name dedicated to this cluster, so that the servers
	// behind it can change without new certificates, and a port that the cluster does not use itself (not 6443). Omit it with
	// loadBalancer kind none: clients then use the only control plane node directly, on port 6443.
	ControlPlaneEndpoint string `json:"controlPlaneEndpoint,omitempty"`
	// Previous endpoints (name:port) that clients still use. They stay in the API server certificates until you remove them
	// from this list, and quorate's load balancers keep serving the ones they served before.
	FormerEndpoints []string     `json:"formerEndpoints,omitempty"`
	LoadBalancer    LoadBalancer `json:"loadBalancer,omitempty"`
	// Extra DNS names and addresses for the API server certificates.
	CertSANs   []string   `json:"certSANs,omitempty"`
	PKI        PKI        `json:"pki,omitempty"`
	Etcd       Etcd       `json:"etcd,omitempty"`
	Network    Network    `json:"network,omitempty"`
	Encryption Encryption `json:"encryption,omitempty"`
	// The default Pod Security Standard, for namespaces that do not set one. baseline and restricted also limit TLS to the
	// ciphers of the CIS benchmark and forbid Services with external IPs.
	Security string `json:"security,omitempty" enum:"privileged,baseline,restricted" default:"privileged"`
	Addons   Addons `json:"addons,omitempty"`
	// A maintenance timer on every node that renews certificates, saves snapshots and defragments etcd. {} enables it.
	Keep *Keep `json:"keep,omitempty"`
	// Extra command-line flags, environment variables and volumes, by component.
	Components map[string]Component `json:"components,omitempty" keys:"etcd,kube-apiserver,kube-controller-manager,kube-scheduler,kubelet,kube-proxy"`
	// A directory of patches for the static pods, kubelets and CoreDNS of flavour kubeadm, named the way kubeadm expects:
	// target[suffix][+strategic|+merge|+json].yaml, such as kube-apiserver0+merge.yaml.
	PatchesFolder string `json:"patchesFolder,omitempty"`
	// Fields of KubeletConfiguration (kubelet.config.k8s.io/v1beta1), for every kubelet.
	KubeletConfiguration map[string]any `json:"kubeletConfiguration,omitempty"`
	// Fields of KubeSchedulerConfiguration (kubescheduler.config.k8s.io/v1), for every scheduler.
	KubeSchedulerConfiguration map[string]any `json:"kubeSchedulerConfiguration,omitempty"`
	// Fields of KubeProxyConfiguration (kubeproxy.config.k8s.io/v1alpha1), for every kube-proxy.
	KubeProxyConfiguration map[string]any `json:"kubeProxyConfiguration,omitempty"`
	Artifacts              Artifacts      `json:"artifacts,omitempty"`
	Upgrade                Upgrade        `json:"upgrade,omitempty"`
	Drills                 Drills         `json:"drills,omitempty"`
	// A registry from which hosts pull all images that quorate would otherwise upload, such as registry.example.com/k8s.
	// Images must be directly under that path: coredns:v1.14.2, etcd:3.6.8-0.
	ImageRepository string `json:"imageRepository,omitempty"`
	// Registry mirrors and an HTTP proxy for the nodes' image pulls, in a cluster that quorate created.
	ImagePulls *ImagePulls `json:"imagePulls,omitempty"`
	// The parts of the cluster that were set up outside quorate and keep their existing configuration. Written by quorate
	// adopt.
	Adopted *Adopted `json:"adopted,omitempty"`
	// SSH settings for all hosts; a host can override each field.
	SSH   SSH    `json:"ssh,omitempty"`
	Hosts []Host `json:"hosts"`
}

// Adopted describes the parts of a cluster that were set up outside quorate. Anything that the file does
// not specify keeps its existing configuration.
type Adopted struct {
	// How the cluster was set up. kubeadm: static pods written by kubeadm; units: hand-written systemd units.
	From string `json:"from" enum:"kubeadm,units"`
	// Set if etcd runs as a systemd unit alongside kubeadm, or on other hosts than hand-written API servers; quorate then manages its
	// members. Otherwise, an external etcd is only queried.
	EtcdUnit bool `json:"etcdUnit,omitempty"`
	// With hand-written units: whom etcd serves without TLS: clients, peers or both.
	EtcdWithoutTLS Values `json:"etcdWithoutTLS,omitempty"`
	// With hand-written units: to whom etcd advertises only a loopback address: clients, peers or both.
	EtcdOnLoopback Values `json:"etcdOnLoopback,omitempty"`
	// Hosts whose components were installed outside quorate. Any other host in the file joins as a new host. A host that is
	// removed from the file stays on this list until it is cleaned up.
	Hosts []string `json:"hosts"`
	// Paths that differ from kubeadm's defaults: the certificate directory, etcd's data, the static pod manifests, the kubelet's
	// root directory, the encryption configuration. With hand-written units, also individual keys, the client certificates that a host
	// uses to query its own servers, and the load balancer's configuration.
	Paths map[string]string `json:"paths,omitempty" keys:"pki,etcdData,manifests,etcdLog,ca,caKey,etcdCA,etcdCAKey,frontProxyCA,frontProxyCAKey,serviceAccountKey,serviceAccountPublicKey,encryption,etcdClient,etcdClientKey,apiClient,apiClientKey,loadBalancer,kubeletKubeconfig,kubeletRoot"`
	// kubeadm's imageRepository, if it is not registry.k8s.io (k8s.gcr.io before 1.25). Nodes that join or are upgraded pull their
	// images from there; quorate brings those that they cannot pull, under the same names.
	ImageRepository string `json:"imageRepository,omitempty"`
	// The image of CoreDNS, if it is in another repository. With a tag, upgrades leave CoreDNS at that version.
	DNSImage string `json:"dnsImage,omitempty"`
	// The image of etcd's static pods without a tag, if it is in another repository.
	EtcdImage string `json:"etcdImage,omitempty"`
	// The versions with which a cluster before 1.30 was adopted. etcd keeps that version until kubernetes.version moves to a later minor
	// version, and is then upgraded too. artifacts.versions.etcd takes precedence.
	Versions map[string]string `json:"versions,omitempty" keys:"kubernetes,etcd"`
	// TCP ports that differ from the defaults.
	Ports map[string]string `json:"ports,omitempty" keys:"apiServer,etcdClient,etcdPeer,etcdMetrics"`
	// Names of systemd units that differ from the defaults, by component and without .service.
	Units map[string]string `json:"units,omitempty" keys:"containerd,kubelet,etcd,kube-apiserver,kube-controller-manager,kube-scheduler,front-door,kube-proxy"`
	// With hand-written units: by host, the entries of paths that differ there. This rules out most changes to the cluster.
	HostPaths map[string]map[string]string `json:"hostPaths,omitempty"`
	// With hand-written units: by host, the entries of units that differ there. This rules out most changes to the cluster.
	HostUnits map[string]map[string]string `json:"hostUnits,omitempty"`
	// With hand-written units: the hosts on which each component runs. A component that lists no hosts runs nowhere. With
	// loadBalancer.kind local, front-door lists the workers that have their own proxy.
	Runs map[string]Values `json:"runs,omitempty" keys:"containerd,kubelet,etcd,kube-apiserver,kube-controller-manager,kube-scheduler,front-door,kube-proxy"`
	// Addresses of hosts that run no kubelet and so are not nodes. Used to find such a host after it is removed from the file.
	Addresses map[string]string `json:"addresses,omitempty"`
	// For components that run as systemd units, including etcd: the certificates that they present, each mapped to its key
	// file (a kubeconfig maps to itself). They are renewed before they expire.
	Certificates map[string]string `json:"certificates,omitempty"`
}

// Kubernetes sets the version and how the components run.
type Kubernetes struct {
	Version string `json:"version"` // such as v1.36.3; it determines the versions of etcd, containerd and the rest
	// How the control plane runs. systemd: unit files; kubeadm: static pods that kubeadm writes. Cannot be changed later.
	Flavour string `json:"flavour,omitempty" enum:"systemd,kubeadm" default:"systemd"`
}

// LoadBalancer configures load balancing for the API servers.
type LoadBalancer struct {
	// The kind of load balancer. builtin: quorate-lb on every host, with health checks for the API servers and etcd. nginx:
	// the same without active health checks. With both, the endpoint's name resolves to 127.0.0.1 on the hosts. haproxy:
	// HAProxy and Keepalived on the hosts with the role load-balancer. external: a load balancer that quorate neither installs
	// nor changes. local: in a cluster adopted from kubeadm, every node connects to its own loopback address on the API server
	// port, which is served by the API server on a control plane node, and on a worker by the proxy that it was adopted with,
	// or else by quorate-lb. none: a single control plane node, with no load balancer and no endpoint.
	Kind string `json:"kind,omitempty" enum:"builtin,nginx,haproxy,external,local,none" default:"builtin"`
	// The virtual IP, held by one load balancer at a time. haproxy: all nodes use it. builtin: it is for clients outside the
	// cluster; if no host has the role load-balancer, the control plane nodes share it.
	VIP *VIP `json:"vip,omitempty"`
	// Whether quorate-lb also keeps connections to the kubernetes Service away from a failed API server. With false, pods reach that
	// server until Kubernetes removes it from the Service, and their open connections hang for up to 45 s.
	PodFailover *bool `json:"podFailover,omitempty" default:"true"`
	// How long quorate-lb leaves the connections to an unresponsive server open, in case its host is only paused. Set it to the longest
	// pause of your virtual machines; a real failure then blocks those connections for that much longer.
	ResetDelaySeconds int `json:"resetDelaySeconds,omitempty"`
	// Options for kind haproxy.
	HAProxy *HAProxy `json:"haproxy,omitempty"`
}

// HAProxy holds the options for the HAProxy load balancer.
type HAProxy struct {
	// The algorithm that chooses the API server for a new connection.
	Balance string `json:"balance,omitempty" enum:"leastconn,roundrobin,static-rr,source,first,random" default:"leastconn"`
	// The maximum number of concurrent connections per load balancer.
	MaxConnections int `json:"maxConnections,omitempty" default:"20000"`
	// The maximum number of concurrent connections per API server; further ones are queued. Unlimited by default.
	ServerMaxConnections int `json:"serverMaxConnections,omitempty"`
	// The maximum number of queued connections per API server; further ones go to another server. Unlimited by default.
	ServerMaxQueue int `json:"serverMaxQueue,omitempty"`
	// How long a recovered API server takes to get its full share of new connections (with leastconn, roundrobin and random).
	SlowStartSeconds int `json:"slowStartSeconds,omitempty" default:"10"`
	// The interval between /readyz checks of each API server; one that fails twice gets no connections.
	CheckMilliseconds int `json:"checkMilliseconds,omitempty" default:"1000"`
	// The timeout for connecting to an API server.
	ConnectSeconds int `json:"connectSeconds,omitempty" default:"2"`
	// How long a connection may stay queued once serverMaxConnections is reached.
	QueueSeconds int `json:"queueSeconds,omitempty" default:"10"`
	// A connection that is idle for this long is closed. Watches can be idle for more than 10 minutes.
	IdleMinutes int `json:"idleMinutes,omitempty" default:"60"`
	// The port of the statistics page, which requires the login generated on the host.
	StatsPort int `json:"statsPort,omitempty" default:"8404"`
	// Allow taking API servers out of rotation from the statistics page.
	StatsAdmin bool `json:"statsAdmin,omitempty"`
}

// SecurityPrivileged is the level of spec.security that forbids nothing.
const SecurityPrivileged = "privileged"

// Hardened says that spec.security is more than Kubernetes' own defaults.
func (s Spec) Hardened() bool { return s.Security != "" && s.Security != SecurityPrivileged }

// FlavourKubeadm is the flavour whose control plane kubeadm writes.
const FlavourKubeadm = "kubeadm"

// FlavourSystemd is the flavour whose components all run as systemd units.
const FlavourSystemd = "systemd"

// The kinds of load balancers that other packages ask for.
const (
	NginxBalancer    = "nginx"    // on every host
	BuiltinBalancer  = "builtin"  // quorate's own
	HAProxyBalancer  = "haproxy"  // HAProxy and Keepalived on hosts of their own
	ExternalBalancer = "external" // somebody else's
	LocalBalancer    = "local"    // on workers only, at the API servers' port
	NoBalancer       = "none"     // the only control plane is what everybody uses
)

// HasVIP says that several hosts may share a virtual address.
func (l LoadBalancer) HasVIP() bool {
	return l.Kind == HAProxyBalancer || l.Kind == BuiltinBalancer && l.VIP != nil
}

// OnEveryHost says that each host has a load balancer of its own.
func (l LoadBalancer) OnEveryHost() bool { return l.Kind == NginxBalancer || l.Kind == BuiltinBalancer }

// Ours says that quorate runs what leads to the endpoint.
func (l LoadBalancer) Ours() bool { return l.OnEveryHost() || l.Kind == HAProxyBalancer }

// PKI configures keys and certificates.
type PKI struct {
	// The algorithm for private keys.
	KeyAlgorithm    string `json:"keyAlgorithm,omitempty" enum:"ECDSA-P256,RSA-2048,RSA-3072,RSA-4096" default:"ECDSA-P256"`
	CertificateDays int    `json:"certificateDays,omitempty" default:"365"` // validity of leaf certificates
	CADays          int    `json:"caDays,omitempty" default:"3650"`         // validity of CA certificates
	// For an adopted cluster: the file on this machine that holds the cluster's CA key, if no host has the key. It is only
	// held in memory.
	CAKeyFile string `json:"caKeyFile,omitempty"`
}

// Etcd is where etcd runs.
type Etcd struct {
	// Where etcd runs. stacked: on the control plane nodes, and on an etcd-only member if there is one; external: on the hosts
	// with the role etcd.
	Topology string `json:"topology,omitempty" enum:"stacked,external" default:"stacked"`
}

// Encryption configures the encryption of Secrets at rest.
type Encryption struct {
	// How Secrets are encrypted in etcd. none: quorate manages no encryption key; only for adopted clusters. An
	// existing encryption configuration keeps its providers.
	Provider string `json:"provider,omitempty" enum:"secretbox,aescbc,none" default:"secretbox"`
}

// Addons configures optional add-ons.
type Addons struct {
	MetricsServer bool `json:"metricsServer,omitempty"` // for kubectl top and autoscaling
	// You provide cluster DNS: quorate does not deploy CoreDNS and leaves an existing one in place. Kubelets point pods to the
	// tenth address of serviceCIDR.
	OwnDNS bool `json:"ownDNS,omitempty"`
}

// Component holds a component's settings in addition to those that quorate sets.
type Component struct {
	// Flags by name, without dashes. To repeat a flag, give a list of values: api-audiences: [a, b].
	ExtraArgs map[string]Values `json:"extraArgs,omitempty"`
	// Extra environment variables for the process.
	ExtraEnvs []Env `json:"extraEnvs,omitempty"`
	// Host files and directories to mount into the static pod; flavour kubeadm only.
	ExtraVolumes []Volume `json:"extraVolumes,omitempty"`
}

// Env is an environment variable.
type Env struct {
	Name  string `json:"name"`            // the variable's name
	Value string `json:"value,omitempty"` // the variable's value
}

// Volume mounts a host path into a static pod.
type Volume struct {
	Name      string `json:"name"`                                                                                                  // the volume's name in the pod
	HostPath  string `json:"hostPath"`                                                                                              // must exist on every control plane node, unless pathType creates it
	MountPath string `json:"mountPath"`                                                                                             // the path inside the container
	ReadOnly  bool   `json:"readOnly,omitempty"`                                                                                    // mount it read-only
	PathType  string `json:"pathType,omitempty" enum:"File,Directory,FileOrCreate,DirectoryOrCreate,Socket,CharDevice,BlockDevice"` // what must exist at hostPath, or is created there
}

// Artifacts says where binaries and images come from.
type Artifacts struct {
	// Where binaries and images come from. auto: the local store, then a bundle next to this file, then upstream if it
	// responds within 8 s, then conda-forge's Kubernetes if micromamba, mamba or conda is installed, then modules; modules:
	// built on this machine from Go modules; upstream: the projects' own downloads; debian: auto plus Debian's builds, for labs.
	Source string `json:"source,omitempty" enum:"auto,modules,upstream,debian" default:"auto"`
	// Mirror URLs, by the host they replace; docker.io, ghcr.io and quay.io serve the images of network plugins.
	// Do not include credentials or a query: the file is copied into the cluster.
	BaseURLs map[string]string `json:"baseURLs,omitempty" keys:"dl.k8s.io,github.com,registry.k8s.io,docker.io,ghcr.io,quay.io"`
	// Version overrides for individual components.
	Versions map[string]string `json:"versions,omitempty" keys:"etcd,containerd,runc,cni,coredns,crictl,pause,metrics-server"`
	// SHA-256 checksums in hex. For a download, the key is its upstream URL without https://, such as
	// dl.k8s.io/release/v1.36.3/bin/linux/amd64/kubelet; for an image manifest, it is the image name, such as
	// registry.k8s.io/pause:3.10.2.
	Checksums map[string]string `json:"checksums,omitempty"`
}

// SSH holds the settings for connecting to a host; a host can override each field. Paths are relative to
// the cluster file's directory; ~ is the home directory.
type SSH struct {
	User             string `json:"user,omitempty"`             // by default root, or else the user that ssh would choose; any but root needs sudo
	Port             int    `json:"port,omitempty"`             // by default the port from your SSH configuration, or 22
	KeyFile          string `json:"keyFile,omitempty"`          // private key; by default from your SSH configuration, the agent, then ~/.ssh/id_*
	PasswordFile     string `json:"passwordFile,omitempty"`     // file that holds the password; must not be accessible to group or others
	KnownHostsFile   string `json:"knownHostsFile,omitempty"`   // host keys are checked strictly; by default against the files that ssh uses
	Jump             string `json:"jump,omitempty"`             // jump host (bastion) as [user@]host[:port]; by default from your SSH configuration
	JumpPasswordFile string `json:"jumpPasswordFile,omitempty"` // file that holds the jump host's password (it is never sent any other); by default only keys are used
	SudoPasswordFile string `json:"sudoPasswordFile,omitempty"` // file that holds the password for sudo; in a terminal, quorate asks for it by default
}

// Host is one machine.
type Host struct {
	// The node name: lowercase letters, digits, dashes and dots.
	Name string `json:"name"`
	// The IP address or DNS name for SSH.
	Address string `json:"address"`
	// The IP address for cluster traffic; by default the same as address.
	InternalAddress string `json:"internalAddress,omitempty"`
	// With dual stack: the host's address in the other IP family, for pods and Services.
	SecondAddress string `json:"secondAddress,omitempty"`
	// The CPU architecture: amd64 (the default) or arm64.
	Arch string `json:"arch,omitempty"`
	// A control-plane host can also be a worker. A load-balancer host runs only the load balancer for the API servers.
	Roles []string `json:"roles" enum:"control-plane,worker,etcd,load-balancer"`
	// Node labels, in addition to those that the kubelet sets. A label that you remove from the file is removed from the node;
	// labels set by other means are left alone.
	Labels map[string]string `json:"labels,omitempty"`
	// Node taints, in addition to the one on a control plane node that is not a worker. They are managed in the same way as
	// labels.
	Taints []Taint `json:"taints,omitempty"`
	// The socket of a container runtime that is already on the host and is used unchanged, like kubeadm's
	// nodeRegistration.criSocket. By default quorate installs containerd.
	CRISocket string `json:"criSocket,omitempty"`
	// Kubelet settings for this host only.
	Kubelet *HostKubelet `json:"kubelet,omitempty"`
	// Overrides spec.ssh, field by field.
	SSH *SSH `json:"ssh,omitempty"`
}

// HostKubelet holds the kubelet settings of one host.
type HostKubelet struct {
	// Flags that override those with the same name in spec.components.kubelet.
	ExtraArgs map[string]Values `json:"extraArgs,omitempty"`
	// The resolv.conf from which pods get their DNS servers; by default the host's, or systemd-resolved's if that is running.
	ResolvConf string `json:"resolvConf,omitempty"`
}

// Taint keeps pods that do not tolerate it away from a node.
type Taint struct {
	Key    string `json:"key"`                                                 // the taint's key
	Value  string `json:"value,omitempty"`                                     // the taint's value
	Effect string `json:"effect" enum:"NoSchedule,PreferNoSchedule,NoExecute"` // the effect on pods that do not tolerate the taint
}

// Names that other packages compare with.
const (
	APIVersion = "quorate.dev/v1alpha1"
	Kind       = "Cluster"

	RoleControlPlane = "control-plane"
	RoleWorker       = "worker"
	RoleEtcd         = "etcd"
	RoleLoadBalancer = "load-balancer"

	TopologyStacked  = "stacked"
	TopologyExternal = "external"

	CNIBridge = "bridge"
	CNINone   = "none"
)
