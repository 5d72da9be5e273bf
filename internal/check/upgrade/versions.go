package upgrade

import (
	"maps"
	"slices"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// versions checks the running versions against the Kubernetes version skew policy, including nodes that are not in the cluster file.
func (l *checker) versions() {
	to := release.Minor(l.To)
	switch {
	case len(l.From) == 0:
		l.note(finding.Warning, "version", "see `quorate status`", "no API server's version is known")
	case to < release.Minor(l.From[0]):
		l.note(finding.Error, "version", "specify a newer version", "%s is an older minor version than %s", l.To, l.From[0])
	}
	for _, id := range l.ob.Goal.IDs() {
		if why := l.ob.Goal.Want.Hosts[id].Pinned; why != "" {
			l.note(finding.Error, "version", "after a manual change, put the running versions in the cluster file", "%s", why)
		}
	}
	var others []string
	var old lists.Groups[int, string] // by the first minor version for which they are too old
	for _, id := range slices.Sorted(maps.Keys(l.ob.API.Nodes)) {
		n, meets := l.ob.API.Nodes[id], to
		if l.ob.Goal.Hosts[id] != nil && len(l.From) > 0 { // it is upgraded in time for the later versions
			meets = min(to, release.Minor(l.From[0])+1)
		}
		is := release.Minor(n.Version)
		limit := max(is, min(meets, int(l.first())))
		for limit-release.KubeletSkew(limit) <= is {
			limit++
		}
		if is > 0 && limit <= meets {
			old.Add(limit, n.Name+" ("+n.Version+")")
		} else if l.ob.Goal.Hosts[id] == nil && n.Version != l.To {
			others = append(others, n.Name)
		}
	}
	for limit, names := range old.All() {
		l.before(release.Since(limit)).note(finding.Error, "nodes", "upgrade or remove these nodes first",
			"kubelets would be more than %d minor versions behind: %s", release.KubeletSkew(limit), some(names))
	}
	if len(others) > 0 {
		l.note(finding.Warning, "nodes", "upgrade these nodes manually afterwards",
			"nodes that are not in the cluster file will not be upgraded: %s",
			some(others))
	}
}

// health reports what is already unhealthy before a change that restarts everything.
func (l *checker) health() {
	var unasked, unready []string
	for _, id := range l.ob.Goal.IDs() {
		switch h := l.ob.Have.Hosts[id]; {
		case !h.Up():
			unasked = append(unasked, string(id))
		case h.Node.Registered.Is(true) && h.Node.Ready.Is(false):
			unready = append(unready, string(id))
		}
	}
	if len(l.From) > 0 && len(l.ob.Have.Serving()) == 0 {
		l.note(finding.Error, "hosts",
			"first apply with the version that is currently running: that renews certificates and starts stopped services",
			"no API server was observed serving, so little can be checked and no snapshot would be saved")
	}
	if len(unasked) > 0 {
		l.note(finding.Warning, "hosts", "run `quorate status` for details", "could not query %s", some(unasked))
	}
	if len(unready) > 0 {
		l.note(finding.Warning, "nodes", "run `quorate status` for details", "these nodes are not Ready and will not be drained: %s",
			some(unready))
	}
	if _, isDaemonSet := l.ob.Goal.Want.Addons[goal.ProxyAddon]; isDaemonSet {
		l.stalledRollouts()
	}
}

// stalledRollouts reports the nodes that would use up the maxUnavailable of every DaemonSet, including those that are not in the file.
func (l *checker) stalledRollouts() {
	unresponsive := lists.Where(slices.Sorted(maps.Keys(l.ob.API.Nodes)), func(id model.HostID) bool { return l.ob.API.Nodes[id].Silent })
	if len(unresponsive) > 0 {
		l.note(finding.Warning, "nodes", "bring those nodes back, or remove them from the cluster",
			"kube-proxy may keep its old version on all nodes, because its rolling update waits for nodes that do not report: %s",
			plan.Hosts(unresponsive))
	}
}
