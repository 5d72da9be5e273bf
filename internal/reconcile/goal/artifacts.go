package goal

import (
	"cmp"
	"context"
	"slices"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
)

// Artifacts are the programs and images of the cluster's versions.
type Artifacts struct {
	Versions     artifact.Versions
	AMD64, ARM64 Built
	Manifest     []byte       // the user's own pod network, if any
	PluginImages []string     // those that it names, if it is a plugin that quorate brings
	Patches      []spec.Patch // the user's own, of manifests that kubeadm writes
	// VRRPPassword is what spec.loadBalancer.vip.passwordFile holds.
	VRRPPassword string
	// CAKey is what spec.pki.caKeyFile holds.
	CAKey []byte
	// SnapshotBucket is for spec.keep.snapshots.s3, and BackupBucket for spec.keep.backup.s3.
	SnapshotBucket, BackupBucket BucketFiles
}

// BucketFiles are what a host needs to upload to S3: the access key, and the server's CA if that is private.
type BucketFiles struct{ Credentials, CA []byte }

// Built are those for one processor.
type Built struct {
	Binaries []artifact.File
	Images   artifact.File // one OCI layout with all images
	// WorkerImages are those without the control plane's, AheadImages those of a control plane that emulates, PluginImages
	// those of a network plugin; each may be none.
	WorkerImages, AheadImages, PluginImages artifact.File
	// Single holds each image alone, by the cluster's name for it. If it has any, nodes import these instead of whole sets.
	Single map[string]artifact.File
	// OnlyNFTables is set if the kube-proxy image in Single supports no other proxy mode.
	OnlyNFTables bool
	// Subset is artifact.Store.Subset: which images a node lacks is known only when its step runs. If nil, whole sets are imported.
	Subset func(ctx context.Context, set artifact.File, refs []string) (artifact.File, []string, error)
}

// For are those of a processor.
func (a *Artifacts) For(arch string) *Built {
	if arch == spec.ARM64 {
		return &a.ARM64
	}
	return &a.AMD64
}

// Binary is the one of a name; it has no digest while it is not there.
func (b Built) Binary(name string) artifact.File {
	if i := slices.IndexFunc(b.Binaries, func(f artifact.File) bool { return f.Name == name }); i >= 0 {
		return b.Binaries[i]
	}
	return artifact.File{Name: name}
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
