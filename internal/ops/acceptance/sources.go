package acceptance

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/lists"
)

// fetch gets the artifacts of both versions before any host is changed, and looks up in the store where each came from.
func (t *Test) fetch(ctx context.Context) (string, error) {
	begun := time.Now().Truncate(time.Second)
	var used []artifact.File
	for _, file := range []*spec.Cluster{&t.grown, &t.upgraded} {
		all, err := t.Fetcher(spec.Default(file, "")).All(ctx)
		if err != nil {
			return "", err
		}
		for _, arch := range file.Spec.CPUArchs() {
			b := all.For(arch)
			used = append(append(used, b.Binaries...), b.Images, b.PluginImages)
		}
	}
	store, err := artifact.OpenStore("")
	if err != nil {
		return "", err
	}
	index, err := store.List()
	t.report.Sources, t.report.origins = sources(used, index, begun, slices.Sorted(maps.Keys(t.grown.Spec.Artifacts.BaseURLs)))
	return "", err
}

// sources returns a line for each source of the used files. mirrored are the sites that the file replaces; the mirrors are not named.
// origins names the same sources without their files.
func sources(used []artifact.File, index []artifact.Listed, since time.Time, mirrored []string) (lines, origins []string) {
	slices.SortStableFunc(index, func(a, b artifact.Listed) int { return b.Record.Made.Compare(a.Record.Made) })
	var groups lists.Groups[string, string]
	for _, f := range used {
		l, ok := lists.Find(index, func(l artifact.Listed) bool { return l.SHA256 == f.SHA256 })
		if !ok || l.Component == artifact.Balancer {
			continue
		}
		from := l.Source
		switch stored := l.Record.Made.Before(since); {
		case stored && from == "upstream":
			from = "upstream or a mirror, fetched earlier"
		case stored:
			from += ", fetched earlier"
		case from == "upstream" && len(mirrored) > 0:
			from += " with mirrors for " + strings.Join(mirrored, " and ") + ", in this run"
		default:
			from += ", in this run"
		}
		groups.Add(from, l.Component+" "+strings.TrimPrefix(l.Version, "v"))
	}
	for from, parts := range groups.All() {
		lines = append(lines, from+": "+strings.Join(lists.Set(parts), ", "))
		origins = append(origins, from)
	}
	return lines, origins
}
