package apply

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/check/podnetwork"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/util/lists"
)

// toVerify returns the nodes whose pods are checked after the plan. When a node joins or leaves, every other node gets new routes.
// The check tries only a few peers of each node, so those nodes take part only until there are enough peers.
func (c *Change) toVerify() []model.HostID {
	if c.PodCheck != changedNodes {
		return nil
	}
	ids := slices.Clone(c.Unverified)
	var peers []model.HostID
	for _, st := range c.plan.Stages {
		for _, s := range st.Steps {
			if a := s.About(); onlyRoutes(c.Seen, a) {
				peers = append(peers, a.Host)
			} else {
				ids = lists.Add(ids, affected(c.Seen, a)...)
			}
		}
	}
	for _, id := range peers {
		if len(ids) <= podnetwork.MaxPeers {
			ids = lists.Add(ids, id)
		}
	}
	return ids
}

// representatives returns the nodes to check after a change that affects all of them alike. It leaves out those that were NotReady
// before, and prefers workers for the reason given in affected.
func representatives(before, after *observe.Observation) []model.HostID {
	nodes := lists.Where(podnetwork.Nodes(after), func(id model.HostID) bool {
		return after.Have.At(id).Up() && !before.Have.At(id).Node.Ready.Is(false)
	})
	workers := lists.Where(nodes, func(id model.HostID) bool { return !after.Have.At(id).Roles.Has(model.ControlPlane) })
	if len(workers) > 0 {
		return workers
	}
	return nodes
}

var controlPlane = []model.Component{model.Etcd, model.APIServer, model.ControllerManager, model.Scheduler}

// affected returns the nodes that need the check because of a step.
func affected(ob *observe.Observation, a plan.About) []model.HostID {
	nodes := podnetwork.Nodes(ob)
	name, isAddon := strings.CutPrefix(a.Kind, "addon-")
	if isAddon && slices.Contains([]string{addon.AddonCNI, addon.AddonCoreDNS, addon.AddonKubeProxy}, name) {
		return nodes
	}
	// A step that changes only the API affects all nodes alike. The kubelet beside a restarted API server would be the slowest to show
	// that, because its watches reconnect with a backoff of up to a minute.
	worker, found := lists.Find(nodes, func(id model.HostID) bool {
		h := ob.Have.At(id)
		return h.Up() && h.Node.Ready.Is(true) && !h.Roles.Has(model.ControlPlane)
	})
	if found && (isAddon || slices.ContainsFunc(controlPlane, func(v model.Component) bool { return a.Kind == "run-"+v.String() })) {
		return []model.HostID{worker}
	}
	return lists.Where(nodes, func(id model.HostID) bool { return id == a.Host && !onlyRoutes(ob, a) })
}

// onlyRoutes reports whether a step changes nothing but the routes of a running pod network to other nodes.
func onlyRoutes(ob *observe.Observation, a plan.About) bool {
	have, network := ob.Have.Hosts[a.Host], ob.Goal.Host(a.Host).Services[model.PodNetwork]
	if a.Kind != "run-"+model.PodNetwork.String() || network == nil || !have.Runs(model.PodNetwork) {
		return false
	}
	differ := lists.Where(network.Rendered(), func(f host.File) bool { return ob.Facts[a.Host].Sums[f.Path] != host.Sum(f.Content) })
	return len(differ) == 1 && differ[0].Path == ob.Goal.Layout.PodNetwork.Routes
}
