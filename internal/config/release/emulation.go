package release

import "strings"

// EmulationFlag makes a control plane component behave like an older minor version.
const EmulationFlag = "emulated-version"

// Emulators are the components that accept EmulationFlag.
var Emulators = []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler"}

const as = "-as-"

// Emulating returns the version of a binary that emulates an older one, such as v1.37.3-as-1.36. Minor, Series and Compare, and therefore
// all version skew rules, treat it as the last patch of the older minor version.
func Emulating(program, older string) string { return program + as + Series(older) }

// Binary returns version without its emulation suffix.
func Binary(version string) string {
	program, _, _ := strings.Cut(version, as)
	return program
}

// behaves returns the version that other components see.
func behaves(version string) string {
	if _, minor, is := strings.Cut(version, as); is {
		return minor + ".999"
	}
	return version
}
