package goal

import (
	"cmp"
	"context"
	"slices"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
)

// Artifacts are the binaries, images and local files that a cluster needs.
type Artifacts struct {
	Versions     artifact.Versions
	AMD64, ARM64 Built
	Manifest     []byte       // the user's pod network manifest, if any
	PluginImages []string     // the images in Manifest, if it is a plugin that quorate provides
	Patches      []spec.Patch // the user's patches for kubeadm's manifests
	// Following is the next Kubernetes version of an upgrade, if Versions are intermediate ones.
	Following string
	// VRRPPassword is the content of spec.loadBalancer.vip.passwordFile.
	VRRPPassword string
	// CAKey is the content of spec.pki.caKeyFile.
	CAKey []byte
	// SnapshotBucket is for spec.keep.snapshots.s3, and BackupBucket for spec.keep.backup.s3.
	SnapshotBucket, BackupBucket BucketFiles
}

// BucketFiles are what a host needs to upload to S3: the access key, and the server's CA if that is private.
type BucketFiles struct{ Credentials, CA []byte }

// Built holds the binaries and images for one architecture.
type Built struct {
	Binaries []artifact.File
	Images   artifact.File // one OCI layout with all images
	// WorkerImages omits the control plane's images, AheadImages has the newer ones for version emulation, and PluginImages those of the
	// network plugin. Each may be empty.
	WorkerImages, AheadImages, PluginImages artifact.File
	// Single holds individual images, keyed by their name in the cluster. If there are any, nodes import these instead of whole sets.
	Single map[string]artifact.File
	// ProxyModes are the modes that the kube-proxy image supports; nil for all, or if that is not known yet.
	ProxyModes []string
	// FallbackEtcdutl fetches release.Etcdutl for a version of etcd. Only its host can tell whether an adopted etcd unit needs that.
	FallbackEtcdutl func(etcd string) ([]artifact.File, error)
	// Subset is artifact.Store.Subset: which images a node lacks is known only when its step runs. If nil, whole sets are imported.
	Subset func(ctx context.Context, set artifact.File, refs []string) (artifact.File, []string, error)
}

// For returns the artifacts for an architecture.
func (a *Artifacts) For(arch string) *Built {
	if arch == spec.ARM64 {
		return &a.ARM64
	}
	return &a.AMD64
}

// Binary returns the binary with the given name. Its digest is empty if it is not available yet.
func (b Built) Binary(name string) artifact.File {
	if i := slices.IndexFunc(b.Binaries, func(f artifact.File) bool { return f.Name == name }); i >= 0 {
		return b.Binaries[i]
	}
	return artifact.File{Name: name}
}

// VersionsOf resolves the component versions that a cluster file specifies.
func VersionsOf(file *spec.Cluster) (artifact.Versions, error) {
	older := file.Spec.Emulated()
	kubernetes := cmp.Or(older, file.Spec.Kubernetes.Version)
	v, err := artifact.Resolve(kubernetes, file.Spec.VersionsToFetch(kubernetes))
	if older != "" {
		v.Ahead = file.Spec.Kubernetes.Version
	}
	return v, err
}

// ImagesFor are the sets that hold a node's images, except those of a network plugin.
func (b Built) ImagesFor(n topology.Node) []artifact.File {
	sets := []artifact.File{b.Images}
	switch {
	case !n.ControlPlane && !n.Etcd && b.WorkerImages.Name != "":
		sets[0] = b.WorkerImages
	case b.AheadImages.Name != "":
		sets = append(sets, b.AheadImages)
	}
	return sets
}
