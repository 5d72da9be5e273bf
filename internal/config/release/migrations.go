package release

import "slices"

// Migration is a flag that kubeadm used to write and that a later version refuses. An upgrade removes it.
type Migration struct {
	Program, Flag string
	Value         string // kubeadm's value; "" for any. Any other value has an effect that only the cluster's owner can give up.
	// With is the minor version that is installed without the flag. The version before it also runs without it, for a rollback.
	With string
	// NewFlag, or the feature gate NewGate, takes over the value.
	NewFlag, NewGate string
}

var migrations = []Migration{
	{Program: "kube-apiserver", Flag: "insecure-port", Value: "0", With: "1.24"},
	{Program: "kube-apiserver", Flag: "feature-gates", Value: "IPv6DualStack=true", With: "1.24"},
	{Program: "kube-controller-manager", Flag: "port", Value: "0", With: "1.24"},
	{Program: "kube-controller-manager", Flag: "feature-gates", Value: "IPv6DualStack=true", With: "1.24"},
	{Program: "kube-scheduler", Flag: "port", Value: "0", With: "1.24"},
	{Program: "kube-scheduler", Flag: "feature-gates", Value: "IPv6DualStack=true", With: "1.24"},
	{Program: "kubelet", Flag: "network-plugin", Value: "cni", With: "1.24"}, // only dockershim reads it
	{Program: "kubelet", Flag: "container-runtime", Value: "remote", With: "1.27"},
	{Program: "kubelet", Flag: "pod-infra-container-image", With: "1.29"}, // until then, it exempts that image from garbage collection
	{Program: "etcd", Flag: "experimental-initial-corrupt-check", With: "3.7", NewGate: "InitialCorruptCheck"},
	{Program: "etcd", Flag: "experimental-watch-progress-notify-interval", With: "3.7", NewFlag: "watch-progress-notify-interval"},
}

// Covers reports whether the migration applies to a value of its flag.
func (m Migration) Covers(value string) bool { return m.Value == "" || m.Value == value }

// Migrations returns those that are due for a version of a component.
func Migrations(program, version string) []Migration {
	return slices.DeleteFunc(slices.Clone(migrations), func(m Migration) bool {
		return m.Program != program || Compare(Series(version), m.With) < 0
	})
}

// Migrated reports whether an upgrade removes a flag from manifests and adopted units before the component would refuse it.
func Migrated(program, flag, value string) bool {
	return slices.ContainsFunc(migrations, func(m Migration) bool { return m.Program == program && m.Flag == flag && m.Covers(value) })
}

// NotYet reports whether only later versions of a component have a flag.
func NotYet(program, version, flag string) bool {
	has := FlagTypes(program, version)
	return !addedFlags[flag].In(version) || len(has) > 0 && has[flag] == "" && FlagTypes(program, "")[flag] != ""
}

// When upgrades convert kubeadm's stored configuration. Each is later than the first kubeadm that reads the new form, because a rollback
// needs an older kubeadm, and so may a node that skips a version.
const (
	StoredV1beta3 Since = 24 // kubeadm reads v1beta3 from 1.22, and v1beta2 up to 1.26
	StoredV1beta4 Since = 32 // kubeadm reads v1beta4 from 1.31, and v1beta3 up to 1.36
)

// DroppedKubeadmGates gives the first minor version whose kubeadm has no use for each of its own feature gates. It refuses unknown ones.
var DroppedKubeadmGates = map[string]Since{"IPv6DualStack": 24, "UnversionedKubeletConfigMap": UnversionedKubeletConfig,
	"UpgradeAddonsBeforeControlPlane": 31, "EtcdLearnerMode": 33, "WaitForAllControlPlaneComponents": 35,
	"ControlPlaneKubeletLocalMode": 36, "NodeLocalCRISocket": 37}

// RecreatedStaticPods is the first kubelet that reliably starts a static pod whose manifest was briefly removed.
const RecreatedStaticPods Since = 27

// IsDefaultRegistry reports whether a registry is kubeadm's default in any version.
func IsDefaultRegistry(name string) bool {
	return name == Registry(Adoption.String()) || name == Registry(NewRegistry.String())
}
