package release

import (
	_ "embed"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/mod/semver"
)

// Default is the version of Kubernetes for new clusters.
const Default = "v1.37.3"

// OldestEtcdWithLearners is the first minor version of etcd in which a member can join without a vote.
const OldestEtcdWithLearners = "3.4"

// OldestCreatable is the oldest minor version for new clusters. Older clusters can only be adopted.
const OldestCreatable = 33

var (
	//go:embed sets.txt
	sets string
	//go:embed newest.txt
	newest string
)

// rows splits a table's lines into words, skipping comments.
func rows(table string) (out [][]string) {
	for line := range strings.Lines(table) {
		if words := strings.Fields(line); len(words) > 0 && words[0] != "#" {
			out = append(out, words)
		}
	}
	return out
}

// Minor returns the minor number: 34 for v1.34.3 or 1.34, 6 for 3.6.8, and 0 for an invalid version.
func Minor(version string) int {
	_, rest, _ := strings.Cut(behaves(version), ".")
	minor, _, _ := strings.Cut(rest, ".")
	n, _ := strconv.Atoi(minor)
	return n
}

// Series returns the major and minor number: 1.34 for v1.34.3, and "" for an invalid version.
func Series(version string) string { return strings.TrimPrefix(semver.MajorMinor(withV(version)), "v") }

// Compare orders two versions, with or without a leading "v". Invalid versions sort first.
func Compare(a, b string) int { return semver.Compare(withV(a), withV(b)) }

func withV(version string) string { return "v" + strings.TrimPrefix(behaves(version), "v") }

// Known returns the known minor versions of Kubernetes, such as 1.34, oldest first.
func Known() (out []string) {
	for _, row := range rows(sets)[1:] {
		out = append(out, row[0])
	}
	return out
}

// Latest returns the newest known minor version of Kubernetes.
func Latest() string { return latest }

var latest = slices.MaxFunc(Known(), Compare)

// TooNew reports whether a version of Kubernetes belongs to a later minor version than any that is known.
func TooNew(version string) bool {
	return strings.HasPrefix(Series(version), "1.") && Minor(version) > Minor(latest)
}

// Set returns the component versions that go with a minor version of Kubernetes, or nil if that is unknown.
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

// Newest returns the newest known patch of a version's minor version, or "" if there is none. It ignores patches that are not available
// as Go modules, because a machine without the upstream downloads could not get them.
func Newest(component, version string) string {
	for _, row := range rows(newest) {
		if row[0] == component && Series(row[1]) == Series(version) {
			return row[1]
		}
	}
	return ""
}
