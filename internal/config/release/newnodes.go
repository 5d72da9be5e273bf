package release

// What a new node of a kubeadm cluster depends on.
const (
	KubeadmPatches      Since = 19 // older versions take patches only through kustomize
	KubeadmSigningKey   Since = 20 // kubeadm sets --service-account-signing-key-file
	NestedCoreDNS       Since = 21 // its image is coredns/coredns:v1.8.0 instead of coredns:1.7.0
	KubeadmPatchesField Since = 22 // kubeadm reads v1beta3, whose InitConfiguration names the patches instead of a flag
	NoClusterStatus     Since = 22 // kubeadm-config no longer lists the API servers
	// Recent clusters are like those that quorate creates. In older ones, a new node also gets the cluster's own version of CoreDNS and
	// kubeadm's annotation with the runtime's socket, and its kubelet gets no setting for cgroup v1. Their upgrades also
	// migrate kubeadm's API objects, include etcd, and delete the binaries of earlier versions.
	Recent Since = 30
)

// Is reports whether a version belongs to the very minor version that introduced the behaviour.
func (s Since) Is(version string) bool { return Minor(version) == int(s) }

// Registry returns kubeadm's default imageRepository in the first release of a version's minor version.
func Registry(version string) string {
	if NewRegistry.In(version) {
		return "registry.k8s.io"
	}
	return "k8s.gcr.io"
}
