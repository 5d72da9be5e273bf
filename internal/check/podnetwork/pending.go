package podnetwork

import (
	"context"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
)

// marker is a file that exists on a node from before apply changes the node until its pods have been verified. It is on the host because
// there may be no API yet, and it makes the next apply finish the check after a failure or a crash. Package inspect reads it.
const marker = `"$AT_CONFIG/pods-unverified"`

// Nodes returns the hosts in the cluster file that are Kubernetes nodes.
func Nodes(ob *observe.Observation) []model.HostID {
	return lists.Where(ob.Goal.IDs(), func(id model.HostID) bool {
		return ob.Goal.Want.Hosts[id].Roles.Node() && !ob.Goal.LeftOut[id].Exists()
	})
}

// Pending returns the nodes among ids that were still unverified when they were observed.
func Pending(ob *observe.Observation, ids []model.HostID) []model.HostID {
	return lists.Where(ids, func(id model.HostID) bool { return ob.Facts[id].PodsUnverified })
}

// Mark records that nodes need to be verified. It ignores errors: a host with a full disk, say, can still be repaired and checked.
func Mark(ctx context.Context, ob *observe.Observation, hosts map[model.HostID]host.Host, ids []model.HostID) {
	runOn(ctx, ob, hosts, ids, `umask 022; mkdir -p "$AT_CONFIG" && touch `+marker)
}

// Unmark undoes Mark. If that fails on a node, the next apply checks it again.
func Unmark(ctx context.Context, ob *observe.Observation, hosts map[model.HostID]host.Host, ids []model.HostID) {
	runOn(ctx, ob, hosts, ids, "rm -f "+marker+`; rmdir "$AT_CONFIG" 2>/dev/null`)
}

func runOn(ctx context.Context, ob *observe.Observation, hosts map[model.HostID]host.Host, ids []model.HostID, command string) {
	reachable := ob.LoggedIn()
	host.Each(lists.Where(ids, func(id model.HostID) bool { return slices.Contains(reachable, id) }), func(_ int, id model.HostID) {
		_, _ = host.Inspect(ctx, hosts[id], host.Script{What: "track the pod network check",
			Text: ob.Goal.LayoutOn(id).Script("frame ok; " + command + "; frame_end")})
	})
}
