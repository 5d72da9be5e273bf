package release

import "fmt"

// maintained is the number of minor versions that the Kubernetes project maintains.
const maintained = 3

// etcdMended holds the first patch of each minor version in which unfinished TLS handshakes cannot exhaust etcd's resources.
var etcdMended = map[string]string{"3.5": "3.5.33", "3.6": "3.6.14", "3.7": "3.7.1"}

// Flawed reports whether a version has a known vulnerability, which Advice then names.
func Flawed(component, version string) bool {
	return component == "etcd" && Series(version) != "" && Compare(version, etcdMended[Series(version)]) < 0
}

// Recommended returns the version of containerd or runc for new cluster files, and "" for other components.
func Recommended(component string) string {
	for _, row := range rows(newest) {
		if row[0] == component && row[len(row)-1] == "recommended" {
			return row[1]
		}
	}
	return ""
}

// Unmaintained reports whether a version of containerd or runc gets no more fixes, and the recommended one can replace it.
func Unmaintained(component, version string) bool {
	if component == "containerd" && Compare(version, "2.1.0") < 0 { // 2.0 has extended support, and old kubelets need 1.x
		return false
	}
	return Series(version) != "" && Newest(component, version) == "" && Compare(version, Recommended(component)) < 0
}

// NewestReleased is like Newest, but includes patches that are not available as Go modules.
func NewestReleased(component, version string) string {
	for _, row := range rows(newest) {
		if last := row[len(row)-1]; row[0] == component && last != "recommended" && Series(last) == Series(version) {
			return last
		}
	}
	return Newest(component, version)
}

// Advice recommends a newer version than the running one, with the reason. It returns "" if none is known.
func Advice(component, version string) string {
	known, patch := Known(), NewestReleased(component, version)
	name, key := component, "artifacts.versions."+component
	if component == "kubernetes" {
		name, key = "Kubernetes", "kubernetes.version"
	}
	switch oldest := known[len(known)-maintained]; {
	case Series(version) == "":
	case Binary(version) != version:
		return fmt.Sprintf("the %s control plane emulates %s, so rollback is still possible; to finish the upgrade, remove upgrade.emulate",
			Binary(version), Series(version))
	case component == "kubernetes" && Compare(Series(version), oldest) < 0:
		return fmt.Sprintf("Kubernetes %s is no longer maintained upstream; see `quorate doctor upgrade --to %s`",
			Series(version), Newest(component, oldest))
	case Unmaintained(component, version):
		return fmt.Sprintf("%s %s is no longer maintained upstream; set %s: %s", name, Series(version), key, Recommended(component))
	case Flawed(component, version):
		return fmt.Sprintf("etcd %s can run out of resources because of unfinished TLS handshakes; %s: %s fixes that", version, key, patch)
	case Compare(version, patch) < 0:
		return fmt.Sprintf("%s %s has a newer patch release; to use it, set %s: %s", name, version, key, patch)
	}
	return ""
}
