package status

import (
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/render/component"
)

// localRoutes describes the desired routes to the API servers with load balancer kind local.
func localRoutes(g *goal.Goal) string {
	count := map[component.Proxy]int{}
	for _, h := range g.Hosts {
		count[h.Inputs.Proxy]++
	}
	const own = "control plane nodes use their own API server"
	switch adopted, ours := count[component.AdoptedProxy] > 0, count[component.OwnProxy] > 0; {
	case adopted && ours:
		return own + "; workers use the proxy that they were adopted with, or quorate-lb if they had none"
	case adopted:
		return own + "; workers use the proxy that they were adopted with (`quorate doctor lb` checks its configuration)"
	case ours:
		return own + "; workers use quorate-lb on their loopback"
	}
	return "none is needed yet; workers get quorate-lb when the cluster has more than one control plane node"
}
