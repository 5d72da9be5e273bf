package release

// From is the first version of a component with some behaviour: what Since is for a minor version of Kubernetes.
type From string

// In reports whether a version has the behaviour. A version that could not be read counts as a current one.
func (f From) In(version string) bool {
	return Series(version) == "" || Compare(version, string(f)) >= 0
}

// etcd.
const (
	EtcdImageRevision       From = "3.3.15" // the image's tag ends in -0
	EtcdFullStatus          From = "3.4.0"  // a member's status has its applied index, the space in use and the alarms
	EtcdLearners            From = OldestEtcdWithLearners
	EtcdFirstLearner        From = "3.4.4"   // a single voter can promote a learner (etcd#11640)
	EtcdModules             From = "3.5.0"   // it can be built from its Go modules
	EtcdLinearizableMembers From = "3.5.0"   // older members list the members without asking for a quorum
	EtcdHealthParameters    From = "3.5.3"   // /health can exclude alarms, and check a member without quorum
	EtcdBumpRevision        From = "3.5.10"  // etcdutl can raise the revision of restored data
	EtcdFeatureGates        From = "3.6.0-0" // they replace the experimental flags
)

var etcdFlags = map[string]From{"log-level": "3.4.0", "experimental-watch-progress-notify-interval": "3.4.13", "tls-min-version": "3.5.8"}

// EtcdHasFlag reports whether a version of etcd is known to have one of the flags that quorate sets.
func EtcdHasFlag(version, flag string) bool { return etcdFlags[flag].In(version) }

// CoreDNSSubdirectory is the first CoreDNS whose image is coredns/coredns:vVERSION instead of coredns:VERSION.
const CoreDNSSubdirectory From = "1.8.0"

// FallbackEtcdutl is the version of etcdutl that restores the data of every etcd before EtcdBumpRevision.
const FallbackEtcdutl = "3.5.37"

// Etcdutl returns the version of etcdutl to use with a version of etcd.
func Etcdutl(etcd string) string {
	if EtcdBumpRevision.In(etcd) {
		return etcd
	}
	return FallbackEtcdutl
}

var sha256Files = map[string]From{"kubernetes": "1.16.0", "etcd": "3.4.0"}

// PublishesSHA256 reports whether a release is known to come with the SHA-256 of its files.
func PublishesSHA256(component, version string) bool { return sha256Files[component].In(version) }
