package release

// ConfigVersion is an apiVersion of a configuration file that later versions of its component refuse to start with.
type ConfigVersion struct {
	APIVersion     string
	Removed        Since
	Successor      string // the newest apiVersion that the last minor version before the removal reads
	SuccessorSince Since
}

// ConfigFile is a configuration file that a component's flag names.
type ConfigFile struct {
	Flag     string
	Versions []ConfigVersion
}

// ConfigFiles has, by component, the file that loses an apiVersion in an upgrade that quorate can do.
var ConfigFiles = map[string]ConfigFile{
	"kube-apiserver": {"audit-policy-file", []ConfigVersion{
		{"audit.k8s.io/v1alpha1", 24, "audit.k8s.io/v1", 12},
		{"audit.k8s.io/v1beta1", 24, "audit.k8s.io/v1", 12},
	}},
	"kube-scheduler": {"config", []ConfigVersion{
		{"kubescheduler.config.k8s.io/v1beta1", 23, "kubescheduler.config.k8s.io/v1beta2", 22},
		{"kubescheduler.config.k8s.io/v1beta2", 28, "kubescheduler.config.k8s.io/v1", 25},
		{"kubescheduler.config.k8s.io/v1beta3", 29, "kubescheduler.config.k8s.io/v1", 25},
	}},
}
