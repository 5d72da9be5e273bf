package release

// What an upgrade requires of the cluster's owner.
const (
	DeprecatedAPIMetric Since = 19
	NoBetaIngress       Since = 22
	ValidEtcdAuthority  Since = 24 // see EtcdMayReject
	StableCgroupV2      Since = 25
	OnlyCRIv1           Since = 26
	NoGitRepoVolumes    Since = 33
	StrictStaticPods    Since = 34 // they must not refer to API objects
	NoCgroupV1          Since = 35 // unless the kubelet has failCgroupV1: false
	IPVSDeprecated      Since = 35
)

// Minimum is the oldest version of another program that goes with Kubernetes from some minor version on.
type Minimum struct {
	Since
	Version string
}

// Unmet reports whether a known version of the program is too old for a version of Kubernetes.
func (m Minimum) Unmet(kubernetes, version string) bool {
	return m.In(kubernetes) && Series(version) != "" && Compare(version, m.Version) < 0
}

// The minimum versions. Lists are in ascending order.
var (
	ContainerdRequired    = Minimum{OnlyCRIv1, "1.6.0"}
	ContainerdRecommended = []Minimum{{35, "1.7.28"}, {36, "2.2.0"}, {37, "2.3.0"}} // by the containerd project
	KernelForKubeadm      = Minimum{32, "4.19"}
	EtcdRequired          = []Minimum{{28, "3.4.13"}, {31, "3.5.0"}} // no patch release of kubeadm accepts an older one
	EtcdForKubeadm        = Minimum{31, "3.5.24"}                    // for the newest patch releases
	EtcdForManifests      = Minimum{36, "3.6.0"}                     // older ones lack flags that kubeadm sets
)

// EtcdWithoutV2 is the first etcd that has neither the v2 API nor the v2 store.
const EtcdWithoutV2 = "3.6.0"

// InTreeVolume is a volume type whose built-in plugin stops serving it.
type InTreeVolume struct {
	Since
	Field  string // in a PersistentVolume, or in a pod's volume
	Driver string // the CSI driver that takes over, if any
}

// InTreeVolumes lists them by the version that removes the plugin, or enables its migration by default.
var InTreeVolumes = []InTreeVolume{
	{21, "cinder", "cinder.csi.openstack.org"},
	{22, "scaleIO", ""},
	{23, "awsElasticBlockStore", "ebs.csi.aws.com"},
	{23, "azureDisk", "disk.csi.azure.com"},
	{23, "gcePersistentDisk", "pd.csi.storage.gke.io"},
	{24, "azureFile", "file.csi.azure.com"},
	{25, "flocker", ""},
	{25, "quobyte", ""},
	{25, "storageos", ""},
	{25, "vsphereVolume", "csi.vsphere.vmware.com"},
	{26, "glusterfs", ""},
	{31, "cephfs", ""},
	{31, "rbd", ""},
}

// InTreeClouds maps values of --cloud-provider to the first version that removes or disables them.
var InTreeClouds = map[string]Since{"openstack": 26, "aws": 27, "azure": 29, "gce": 29, "vsphere": 29}

// ownRequests maps resources to the first version in which neither Kubernetes' components nor quorate request a deprecated version of
// them. The garbage collector watches every resource that has no newer version in its group, and kubelets may be two versions behind.
var ownRequests = map[string]Since{
	"extensions/ingresses":                                     22,
	"networking.k8s.io/ingressclasses":                         21,
	"batch/cronjobs":                                           21,
	"policy/poddisruptionbudgets":                              21,
	"policy/podsecuritypolicies":                               25,
	"certificates.k8s.io/certificatesigningrequests":           21,
	"node.k8s.io/runtimeclasses":                               22,
	"discovery.k8s.io/endpointslices":                          24,
	"storage.k8s.io/csistoragecapacities":                      25,
	"flowcontrol.apiserver.k8s.io/flowschemas":                 30,
	"flowcontrol.apiserver.k8s.io/prioritylevelconfigurations": 30,
}

// RequestsItself reports whether a cluster without any workload may request a deprecated version of a resource.
func RequestsItself(kubernetes, group, resource string) bool {
	return !ownRequests[group+"/"+resource].In(kubernetes)
}

// OldestMaintained returns the newest patch of the oldest minor version that the Kubernetes project maintains.
func OldestMaintained() string {
	known := Known()
	return Newest("kubernetes", known[len(known)-maintained])
}

// MayStop reports whether a cluster may be kept at a minor version before that of its file. An upgrade of a recent cluster starts
// or is blocked as a whole.
func MayStop(running, file string) bool {
	return Set(running) != nil && !Recent.In(running) && Minor(running) < Minor(file)
}

// addedFlags are flags of the API server that quorate recommends or sets, and that are older than the generated tables.
var addedFlags = map[string]Since{
	"shutdown-send-retry-after": 23, "encryption-provider-config-automatic-reload": 26, "shutdown-watch-termination-grace-period": 27,
}
