package release

import (
	_ "embed"
	"strconv"
	"strings"

	"golang.org/x/mod/semver"
)

// Default is the version of Kubernetes for new clusters.
const Default = "v1.37.3"

// OldestCreatable is the oldest minor of which quorate makes clusters. Older ones are adopted.
const OldestCreatable = 33

var (
	//go:embed sets.txt
	sets string
	//go:embed newest.txt
	newest string
)

// rows are the words of a table's lines.
func rows(table string) (out [][]string) {
	for line := range strings.Lines(table) {
		if words := strings.Fields(line); len(words) > 0 && words[0] != "#" {
			out = append(out, words)
		}
	}
	return out
}

// Minor is the 34 of v1.34.3 and of 1.34, the 6 of 3.6.8; 0 of what is no version.
func Minor(version string) int {
	_, rest, _ := strings.Cut(behaves(version), ".")
	minor, _, _ := strings.Cut(rest, ".")
	n, _ := strconv.Atoi(minor)
	return n
}

// Series is the 1.34 of v1.34.3; "" of what is no version.
func Series(version string) string { return strings.TrimPrefix(semver.MajorMinor(withV(version)), "v") }

// Compare orders two versions, with or without their "v". What is none comes first.
func Compare(a, b string) int { return semver.Compare(withV(a), withV(b)) }

func withV(version string) string { return "v" + strings.TrimPrefix(behaves(version), "v") }

// Known are the minors of Kubernetes, such as 1.34, the oldest first.
func Known() (out []string) {
	for _, row := range rows(sets)[1:] {
		out = append(out, row[0])
	}
	return out
}

// Set is the version of each component that goes with any patch of a minor of Kubernetes; nil for
// a minor that is not known.
func Set(kubernetes string) map[string]string {
	all := rows(sets)
	for _, row := range all[1:] {
		if row[0] == Series(kubernetes) {
			set := map[string]string{}
			for i, name := range all[0][1:] {
				set[name] = row[i+1]
			}
			return set
		}
	}
	return nil
}

// Newest is the newest patch that is known of a version's minor; "" where none is.
func Newest(component, version string) string {
	for _, row := range rows(newest) {
		if row[0] == component && Series(row[1]) == Series(version) {
			return row[1]
		}
	}
	return ""
}
