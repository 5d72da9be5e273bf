package release

import (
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
)

// Gone is the state of a feature gate that a version no longer knows.
const Gone = "gone"

// Gate returns the state of a feature gate in a version: Gone, "true" or "false" if it is locked to that value, and otherwise "".
func Gate(kubernetes, name string) string { return after(gates, Series(kubernetes), name) }

// Ends returns the first minor version that no longer serves a kind in a beta API such as storage.k8s.io/v1beta1, or "" if none is known.
func Ends(version, kind string) string { return after(kinds, version, kind) }

// after returns the rest of the table's line that begins with the two words.
func after(table, first, second string) string {
	_, rest, _ := strings.Cut(table, "\n"+first+" "+second+" ")
	rest, _, _ = strings.Cut(rest, "\n")
	return rest
}

// Lost reports whether a component's flag was removed in or before this version.
func Lost(program, version, flag string) bool {
	with := after(flags, program, flag)
	return with != "" && Compare(Series(version), with) >= 0
}
