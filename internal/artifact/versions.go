package artifact

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/release"
)

// Versions is a set of compatible component versions. Kubernetes has its customary "v" prefix; all others are plain, such as "3.6.8".
type Versions struct {
	Kubernetes    string
	Etcd          string
	Containerd    string
	Runc          string
	CNI           string
	CoreDNS       string
	Crictl        string
	Pause         string
	MetricsServer string
	// Ahead is the newer version of the binaries that emulate the version in Kubernetes, or "" without emulation. Sources ignore it.
	Ahead string
}

// DefaultKubernetes is the version that is used when the user specifies none.
const DefaultKubernetes = release.Default

var (
	kubernetesForm = regexp.MustCompile(`^(v\d+\.\d+)\.\d+(-[0-9A-Za-z.-]+)?$`)
	versionForm    = regexp.MustCompile(`^\d+\.\d+(\.\d+)?(-[0-9A-Za-z.-]+)?$`)
)

// Resolve returns the component versions for a Kubernetes version. overrides replaces individual ones, keyed as for Versions.Get; their
// leading "v" is optional. A minor version that is too new to be known gets the components of the latest known one.
func Resolve(kubernetes string, overrides map[string]string) (Versions, error) {
	if !strings.HasPrefix(kubernetes, "v") {
		kubernetes = "v" + kubernetes
	}
	m := kubernetesForm.FindStringSubmatch(kubernetes)
	if m == nil {
		return Versions{}, fmt.Errorf("kubernetes version %q: expected the form %s", kubernetes, DefaultKubernetes)
	}
	set := release.Set(m[1])
	if release.TooNew(m[1]) {
		set = release.Set(release.Latest())
	}
	if set == nil {
		return Versions{}, fmt.Errorf("kubernetes version %s: no component versions are known for %s; known versions: %s", kubernetes, m[1],
			"v"+strings.Join(release.Known(), ", v"))
	}
	v := Versions{Kubernetes: kubernetes}
	for name, version := range set {
		*v.field(name) = version
	}
	for _, k := range slices.Sorted(maps.Keys(overrides)) { // sorted, so that the same error is reported each time
		field := v.field(k)
		if field == nil || k == "kubernetes" {
			return Versions{}, fmt.Errorf("artifacts.versions: unknown component %q; known components: %s", k, strings.Join(overridable(), ", "))
		}
		val := strings.TrimPrefix(overrides[k], "v")
		if !versionForm.MatchString(val) {
			return Versions{}, fmt.Errorf("artifacts.versions.%s: %q is not a version; expected the form %s", k, overrides[k], *field)
		}
		*field = val
	}
	return v, nil
}

// Get returns the version of a component by its name: kubernetes, etcd,
// containerd, runc, cni, coredns, crictl, pause, metrics-server; "" for any
// other name.
func (v Versions) Get(component string) string {
	if f := v.field(component); f != nil {
		return *f
	}
	return ""
}

// Of returns the version of the named binary, such as kubelet or etcdctl, or "" if it is not an artifact.
func (v Versions) Of(program string) string {
	if v.Ahead != "" && slices.Contains(release.Emulators, program) {
		return release.Emulating(v.Ahead, v.Kubernetes)
	}
	return v.Get(componentOf(program))
}

// providing returns the versions from which a binary is fetched. An old etcd gets the etcdutl of a newer release, which is installed as
// if it were its own.
func (v Versions) providing(program string) Versions {
	if program == "etcdutl" {
		v.Etcd = release.Etcdutl(v.Etcd)
	}
	return v
}

// Next returns the versions that the emulating binaries come from. Without emulation, it returns v.
func (v Versions) Next() Versions {
	v.Kubernetes, v.Ahead = cmp.Or(v.Ahead, v.Kubernetes), ""
	return v
}

// field returns a pointer to a component's version in v, or nil.
func (v *Versions) field(component string) *string {
	return map[string]*string{"kubernetes": &v.Kubernetes, "etcd": &v.Etcd, "containerd": &v.Containerd, "runc": &v.Runc, "cni": &v.CNI,
		"coredns": &v.CoreDNS, "crictl": &v.Crictl, "pause": &v.Pause, "metrics-server": &v.MetricsServer}[component]
}

// overridable lists the keys a user may override.
func overridable() []string {
	return []string{"etcd", "containerd", "runc", "cni", "coredns", "crictl", "pause", "metrics-server"}
}
