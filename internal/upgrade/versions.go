package upgrade

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/observe"
)

// mostBehind is by how many minors a kubelet may be older than an API server.
const mostBehind = 3

// minor is the 34 of v1.34.3, or of 1.34; 0 of what is no version.
func minor(version string) int {
	n, _ := strconv.Atoi(strings.TrimPrefix(semver.MajorMinor("v"+strings.TrimPrefix(version, "v")), "v1."))
	return n
}

func newer(a, b string) bool { return semver.Compare(a, b) > 0 }

// apiVersions are those that API servers were seen to have, the oldest first.
func apiVersions(ob *observe.Observation) []string {
	out := []string{}
	for _, id := range ob.Have.Critical() {
		if v := ob.Have.Hosts[id].Components[model.APIServer].Version; semver.IsValid(v) {
			out = append(out, v)
		}
	}
	semver.Sort(out)
	return slices.Compact(out)
}

// versions holds what runs against Kubernetes' rules of skew: all nodes, also those that
// the file does not have.
func (l *look) versions() {
	to := minor(l.To)
	switch {
	case len(l.From) == 0:
		l.note(Warns, "version", "see `quorate status`", "no API server's version is known")
	case to > minor(l.From[0])+1:
		l.note(Blocks, "version", "upgrade to v1."+strconv.Itoa(minor(l.From[0])+1)+" first", "%s is more than one minor after %s", l.To,
			l.From[0])
	case to < minor(l.From[0]):
		l.note(Blocks, "version", "name a newer version", "%s is an older minor than %s", l.To, l.From[0])
	}
	if l.ob.Have.Origin.Found() {
		l.note(Blocks, "adopted", "upgrade it with the tool that made it", "quorate cannot change the versions of adopted clusters yet")
	}
	var old, others []string
	for id, n := range l.ob.API.Nodes {
		if is := minor(n.Version); is > 0 && is < to-mostBehind {
			old = append(old, n.Name+" ("+n.Version+")")
		} else if l.ob.Goal.Hosts[id] == nil && n.Version != l.To {
			others = append(others, n.Name)
		}
	}
	if len(old) > 0 {
		l.note(Blocks, "nodes", "upgrade or remove these nodes first", "kubelets would be more than %d minors behind: %s", mostBehind, some(old))
	}
	if len(others) > 0 {
		l.note(Warns, "nodes", "upgrade those that stay by hand afterwards", "nodes that are not in the file keep their version: %s",
			some(others))
	}
}

// health names what is not whole before a change that restarts everything.
func (l *look) health() {
	var unasked, unready []string
	for _, id := range l.ob.Goal.IDs() {
		switch h := l.ob.Have.Hosts[id]; {
		case !h.Up():
			unasked = append(unasked, string(id))
		case h.Node.Registered.Is(true) && h.Node.Ready.Is(false):
			unready = append(unready, string(id))
		}
	}
	if len(unasked) > 0 {
		l.note(Warns, "hosts", "`quorate status` says why", "could not ask %s", some(unasked))
	}
	if len(unready) > 0 {
		l.note(Warns, "nodes", "`quorate status` says why", "nodes are not Ready, and are not drained: %s", some(unready))
	}
	for _, id := range slices.Sorted(maps.Keys(l.ob.Etcd.Status)) {
		if len(l.ob.Etcd.Status[id].Alarms) > 0 {
			l.note(Blocks, "etcd", "see `quorate etcd alarm list`", "etcd has raised an alarm")
		}
	}
}
