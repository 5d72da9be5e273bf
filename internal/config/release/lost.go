package release

import (
	"cmp"
	_ "embed"
	"strings"
)

var (
	// gates has lines "MINOR GATE gone", and "MINOR GATE true" or "false" for one that is locked to that value.
	//
	//go:embed gates.txt
	gates string
	//go:embed kinds.txt
	kinds string
	//go:embed flags.txt
	flags string
	// oldChanges has what was removed, locked or added before the other tables begin.
	//
	//go:embed old.txt
	oldChanges string
)

// OldestListed is the first minor version whose flags, fields and names are listed. Of older ones, only the changes are known.
const OldestListed Since = 30

// Listed reports whether the tables say which flags, fields and names a version of Kubernetes has.
func Listed(version string) bool { return OldestListed.In(version) && !TooNew(version) }

// Gone is the state of a feature gate that a version no longer knows.
const Gone = "gone"

// Gate returns the state of a feature gate in a version: Gone, "true" or "false" if it is locked to that value, and otherwise "".
func Gate(kubernetes, name string) string {
	if reached(kubernetes, after(oldChanges, "gate", name)) {
		return Gone
	}
	for _, value := range []string{"true", "false"} {
		if !OldestListed.In(kubernetes) && reached(kubernetes, after(oldChanges, "locked", name+"="+value)) {
			return value
		}
	}
	return after(gates, Series(kubernetes), name)
}

// Ends returns the first minor version that no longer serves a kind in a beta API such as storage.k8s.io/v1beta1, or "" if none is known.
func Ends(version, kind string) string {
	return cmp.Or(after(kinds, version, kind), after(oldChanges, version, kind))
}

// after returns the rest of the table's line that begins with the two words.
func after(table, first, second string) string {
	_, rest, _ := strings.Cut(table, "\n"+first+" "+second+" ")
	rest, _, _ = strings.Cut(rest, "\n")
	return rest
}

// reached reports whether a version belongs to a minor version or a later one. It is false if minor is empty.
func reached(version, minor string) bool { return minor != "" && Compare(Series(version), minor) >= 0 }

// Lost reports whether a component's flag was removed in or before this version. Kubernetes reads _ in a flag's name as -.
func Lost(program, version, flag string) bool {
	flag = strings.ReplaceAll(flag, "_", "-")
	return reached(version, cmp.Or(after(oldChanges, program, flag), after(flags, program, flag)))
}
