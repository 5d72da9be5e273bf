package release

import (
	_ "embed"
	"maps"
	"slices"
	"sync"
)

var (
	//go:embed flagtypes.txt
	flagTypes string
	//go:embed names.txt
	names string

	flagRows = sync.OnceValue(func() [][]string { return rows(flagTypes) })
	nameRows = sync.OnceValue(func() [][]string { return rows(names) })
)

// FlagTypes maps the flags that a component has had up to a version to their types: pflag's names in lower case, such as int32 or
// stringslice, or "other". An empty version selects the flags of all versions. Flags of some libraries are missing. A version of
// Kubernetes before OldestListed gets the flags of that minor version, except those that are known to be newer than it.
func FlagTypes(program, version string) map[string]string {
	if program != "etcd" && !OldestListed.In(version) {
		types := FlagTypes(program, OldestListed.String())
		maps.DeleteFunc(types, func(flag, _ string) bool {
			return Compare(Series(version), after(oldChanges, "added", program+"/"+flag)) < 0
		})
		return types
	}
	types := map[string]string{}
	for _, row := range flagRows() {
		if row[0] == program && (version == "" || Compare(row[3], Series(version)) <= 0) {
			types[row[1]] = row[2]
		}
	}
	return types
}

// Gates are the feature gates that any listed minor version of Kubernetes has.
func Gates() []string { return named("gate") }

// AdmissionPlugins returns the admission plugins of all listed minor versions.
func AdmissionPlugins() []string { return named(AdmissionPlugin) }

// DefaultedFields are the Go names of the fields of KubeletConfiguration in which the kubelet replaces 0 with a default.
func DefaultedFields() []string { return named("defaulted") }

func named(kind string) (out []string) {
	for _, row := range nameRows() {
		if row[0] == kind {
			out = append(out, row[1])
		}
	}
	return out
}

// Controllers are the names and aliases that a version of kube-controller-manager accepts; nil if its minor is not known.
func Controllers(version string) []string { return namedIn(Controller, version) }

// APIVersions are the groups and versions that a version of kube-apiserver knows; nil if its minor is not known.
func APIVersions(version string) []string { return namedIn(APIVersion, version) }

// EtcdGates are the feature gates of a version of etcd; nil if its minor is not known, or has none.
func EtcdGates(version string) []string { return namedIn(EtcdGate, version) }

// The kinds of names that Dropped knows.
const (
	AdmissionPlugin = "admission"
	APIVersion      = "api" // with its group, such as resource.k8s.io/v1alpha2
	Controller      = "controller"
	EtcdGate        = "etcd-gate"
)

// Dropped reports whether an earlier minor version has a name, and this one does not. It is false if that is not known.
func Dropped(kind, name, version string) bool {
	if reached(version, after(oldChanges, kind, name)) {
		return true
	}
	i := slices.IndexFunc(nameRows(), func(row []string) bool { return row[0] == kind && row[1] == name })
	return i >= 0 && Compare(Series(version), nameRows()[i][3]) > 0 && namedIn(kind, version) != nil
}

func namedIn(kind, version string) (out []string) {
	series := Series(version)
	for _, row := range nameRows() {
		if row[0] == kind && Compare(row[2], series) <= 0 && Compare(series, row[3]) <= 0 {
			out = append(out, row[1])
		}
	}
	return out
}
