package goal

import (
	"cmp"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/spec"
	"quorate.dev/quorate/internal/topology"
)

// Artifacts are the programs and images of the cluster's versions.
type Artifacts struct {
	Versions artifact.Versions
	Programs []artifact.File
	Images   artifact.File // one OCI layout with all images
	// WorkerImages are those without the control plane's, AheadImages those of a control plane that emulates; both may be none.
	WorkerImages, AheadImages artifact.File
	Manifest                  []byte       // the user's own pod network, if any
	Patches                   []spec.Patch // the user's own, of manifests that kubeadm writes
	// VRRPPassword is what spec.loadBalancer.vip.passwordFile holds.
	VRRPPassword string
	// CAKey is what spec.pki.caKeyFile holds.
	CAKey []byte
	// S3Credentials is the access key for snapshots.
	S3Credentials []byte
}

// VersionsOf are those that a file means.
func VersionsOf(file *spec.Cluster) (artifact.Versions, error) {
	older := file.Spec.Emulated()
	v, err := artifact.Resolve(cmp.Or(older, file.Spec.Kubernetes.Version), file.Spec.Artifacts.Versions)
	if older != "" {
		v.Ahead = file.Spec.Kubernetes.Version
	}
	return v, err
}

// ImagesFor are the sets of images that a node imports.
func (a Artifacts) ImagesFor(n topology.Node) []artifact.File {
	switch {
	case !n.ControlPlane && !n.Etcd && a.WorkerImages.Name != "":
		return []artifact.File{a.WorkerImages}
	case a.AheadImages.Name != "":
		return []artifact.File{a.Images, a.AheadImages}
	}
	return []artifact.File{a.Images}
}
