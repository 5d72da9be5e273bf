package engine

import (
	"maps"

	"quorate.dev/quorate/internal/model"
)

// lastKnown caches the Nodes and cluster objects that the API last reported in this run. While no API server responds, they are assumed to
// be unchanged, so completed steps are neither repeated nor counted as reverted.
type lastKnown struct {
	addons map[string]model.Known[model.Installed]
	hosts  map[model.HostID]model.Host // only Node and Unlisted are used
}

func newLastKnown() lastKnown {
	return lastKnown{map[string]model.Known[model.Installed]{}, map[model.HostID]model.Host{}}
}

// keep caches the known values in have, and replaces the unknown ones from the cache.
func (t lastKnown) keep(have *model.Cluster) {
	addons := maps.Clone(have.Addons) // never in place: see model.Cluster.Try
	for name, is := range addons {
		if is.Known() {
			t.addons[name] = is
		} else if was, seen := t.addons[name]; seen {
			addons[name] = was
		}
	}
	have.Addons = addons
	for id, h := range have.Hosts {
		if h.Node.Registered.Known() {
			t.hosts[id] = h
		} else if was, seen := t.hosts[id]; seen {
			have.Edit(id, func(h *model.Host) { h.Node, h.Unlisted = was.Node, was.Unlisted })
		}
	}
}
