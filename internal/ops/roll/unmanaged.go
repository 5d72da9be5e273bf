package roll

import (
	"regexp"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/lists"
)

// These are stored in the roll's record, so they must not be reworded.
const (
	healthyMember  = "a healthy etcd member"
	readyAPIServer = "a ready API server"
	readyNode      = "a Ready node"
	vipCandidate   = "a candidate for the virtual IP"
	kubeVIP        = "kube-vip"
	ownKeepalived  = "a keepalived process"
	listenerOn     = "a listener on port "
)

// unmanaged lists the signs of services that quorate does not model.
func unmanaged(f inspect.Facts) []string {
	found := lists.Map(f.Listeners, func(l inspect.Listener) string { return listenerOn + l.Port })
	if f.Keepalived {
		found = append(found, ownKeepalived)
	}
	return found
}

// serverPort matches the ports in a list of addresses or URLs.
var serverPort = regexp.MustCompile(`:(\d+)/?(,|$)`)

// mustReturn lists what a host needs again after its turn. Of the unmanaged services, that is only those that clients of the control plane
// depend on: another listener may belong to a pod that the drain evicts.
func mustReturn(ob *observe.Observation, id model.HostID) []string {
	var needed, servers []string
	listens, keepalived := ob.ListensForEndpoint(ob.Goal, id), ob.Facts[id].Keepalived
	if listens && keepalived {
		needed = append(needed, ownKeepalived)
	}
	if listens && (keepalived || !ob.Have.Hosts[id].Roles.Has(model.Worker)) {
		servers = append(servers, ob.Goal.File.Spec.ControlPlaneEndpoint)
	}
	for _, client := range ob.Have.Fixed {
		if client.Separate && client.Hosts.Has(id) {
			servers = append(servers, client.Server)
		}
	}

	present := unmanaged(ob.Facts[id])
	for _, server := range servers {
		for _, match := range serverPort.FindAllStringSubmatch(server, -1) {
			if slices.Contains(present, listenerOn+match[1]) {
				needed = lists.Add(needed, listenerOn+match[1])
			}
		}
	}
	return append(working(ob.Have.Hosts[id]), needed...)
}

// holdsAgain counts a host among those that can hold the virtual IP of the operator's Keepalived or kube-vip, if it could before the roll.
func holdsAgain(c *model.Cluster, id model.HostID, before observe.BeforeRoll) {
	if slices.Contains(before.Working, kubeVIP) {
		c.Edit(id, func(h *model.Host) { h.KubeVIP.Running = true })
	}
	c.Fixed = lists.Map(c.Fixed, func(client model.FixedClient) model.FixedClient {
		if client.Needs == model.AnyNode && slices.Contains(before.Working, ownKeepalived) {
			client.Hosts = client.Hosts.With(id)
		}
		return client
	})
}
