package schedule

import (
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/util/lists"
)

// Exercising selects the scenarios that exercise any of the files.
func (l List) Exercising(files []string) List {
	var names []string
	for _, file := range files {
		names = lists.Add(names, l.exercising(file).Names()...)
	}
	return l.among(names)
}

// exercising selects the scenarios for one file. If no measurement has the file, it may be new, or run only at startup or on hosts. It then
// selects the scenarios that reach the nearest directory above it.
func (l List) exercising(file string) List {
	declared := func(s Scenario) bool {
		return slices.ContainsFunc(s.Paths, func(prefix string) bool { return strings.HasPrefix(file, prefix) })
	}
	measured := l.Where(func(s Scenario) bool { return slices.Contains(s.Files, file) })
	dir, _, _ := strings.Cut(file, "/testdata/") // any test can read such a file by its path
	for len(measured) == 0 && dir != "." && reachesLabs(file) {
		dir = path.Dir(dir)
		measured = l.Where(func(s Scenario) bool {
			return slices.ContainsFunc(s.Files, func(other string) bool { return dir == "." || strings.HasPrefix(other, dir+"/") })
		})
	}
	return l.among(append(measured.Names(), l.Where(declared).Names()...))
}

// reachesLabs reports whether a file can affect a scenario without appearing in its measurement.
func reachesLabs(file string) bool {
	in := func(prefixes ...string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(file, prefix) })
	}
	unitTest := strings.HasSuffix(file, "_test.go") || strings.Contains(file, "/testdata/")
	return in("go.", "test/foreign/", "test/podclient/", "test/e2e/testdata/") || (in("cmd/", "internal/") && !unitTest)
}

// Unproven selects the scenarios that lack a pass on the code that they exercise. changed lists the files that differ from a commit, and
// fails if that commit is unknown. Any change counts against a scenario that has not been measured.
func (l List) Unproven(record Record, changed func(commit string) ([]string, error)) List {
	var byCommit lists.Groups[string, Scenario]
	for _, s := range l {
		if pass, ok := record[s.Name]; ok {
			byCommit.Add(pass.Commit, s)
		}
	}

	var proven []string
	for commit, passed := range byCommit.All() {
		files, err := changed(commit)
		if err != nil {
			continue
		}
		candidates := List(passed).Where(func(s Scenario) bool { return len(files) == 0 || s.Files != nil })
		if len(candidates) > 0 {
			proven = append(proven, lists.Without(candidates.Names(), l.Exercising(files).Names())...)
		}
	}
	return l.among(lists.Without(l.Names(), proven))
}
