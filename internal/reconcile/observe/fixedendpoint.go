package observe

import (
	"maps"
	"net"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/lists"
)

// A load balancer that quorate does not manage may still depend on the cluster's hosts. New hosts get no part of it.

// virtualIPHolders returns the clients of an endpoint whose address Keepalived moves between control plane nodes.
func (o *Observation) virtualIPHolders(g *goal.Goal) []model.FixedClient {
	endpoint := g.File.Spec.ControlPlaneEndpoint
	if g.File.Spec.LoadBalancer.Kind != spec.ExternalBalancer {
		return nil
	}
	_, port, _ := net.SplitHostPort(endpoint)
	virtual := lists.Where(o.EndpointAddresses(g.File), func(address string) bool {
		_, permanent := o.resident(g, address)
		return !permanent && !inspect.Loopback(address)
	})
	var holders model.HostSet
	held := false
	for id, f := range o.Facts {
		if f.Keepalived && o.isControlPlane(g, id) && o.ListensForEndpoint(g, id) {
			holders, held = holders.With(id), held || slices.ContainsFunc(virtual, f.Has)
		}
	}
	if !held {
		return nil
	}
	return []model.FixedClient{{Name: "clients of the endpoint " + endpoint, Server: endpoint, Hosts: holders, Needs: model.AnyNode,
		Blocks: true, Separate: port != g.Layout.APIServer.Port,
		Fix: addFirst + "set up Keepalived, and any proxy behind its address, on the other control plane nodes"}}
}

// ListensForEndpoint reports whether a host listens on the port of an endpoint whose load balancer quorate does not manage.
func (o *Observation) ListensForEndpoint(g *goal.Goal, id model.HostID) bool {
	_, port, _ := net.SplitHostPort(g.File.Spec.ControlPlaneEndpoint)
	listens := slices.ContainsFunc(o.Facts[id].Listeners, func(l inspect.Listener) bool { return l.Port == port })
	return listens && g.File.Spec.LoadBalancer.Kind == spec.ExternalBalancer
}

// workerProxies returns the static pods that serve the endpoint to their own node from a list of API servers in their arguments.
func (o *Observation) workerProxies(g *goal.Goal) (clients []model.FixedClient) {
	_, port, _ := net.SplitHostPort(g.File.Spec.ControlPlaneEndpoint)
	if g.File.Spec.LoadBalancer.Kind != spec.ExternalBalancer {
		return nil
	}
	var groups lists.Groups[model.FixedClient, string]
	for _, id := range slices.Sorted(maps.Keys(o.Facts)) {
		f := o.Facts[id]
		virtual := lists.Map(append([]string{g.File.EndpointHost()}, f.Resolved...), func(a string) string { return net.JoinHostPort(a, port) })
		for _, listed := range f.PodServers {
			servers := lists.Where(lists.Without(listed, virtual), func(server string) bool {
				return strings.HasSuffix(server, ":"+g.Layout.APIServer.Port) && o.isControlPlane(g, o.at(g, server))
			})
			if len(servers) > 0 && len(lists.Without(listed, virtual)) < len(listed) {
				groups.Add(model.FixedClient{Server: strings.Join(servers, ", "), Hosts: o.HostsAt(g, servers)}, string(id))
			}
		}
	}
	for client, nodes := range groups.All() {
		client.Name, client.Blocks = "the load balancer pod on "+lists.Abridge(nodes, ", ", 5), true
		client.Fix = "set loadBalancer.kind: local, so that quorate maintains one on each worker; or " + addFirst + "update its list"
		clients = append(clients, client)
	}
	return clients
}

// secondAddressOf returns the control plane node that an address other than its internal one permanently belongs to: the address is
// quorate's way to that node alone, or has an interface to itself, and nothing on the node moves addresses.
func (o *Observation) secondAddressOf(g *goal.Goal, address string) (model.HostID, bool) {
	owners := lists.Where(slices.Collect(maps.Keys(o.Facts)), func(id model.HostID) bool {
		listed, _ := g.File.Host(string(id))
		left, _ := o.API.Left(id)
		return listed.Address == address || left.Address == address || o.isControlPlane(g, id) && o.Facts[id].AloneOnInterface(address)
	})
	if address == "" || len(owners) != 1 || o.Facts[owners[0]].Floats() || !o.isControlPlane(g, owners[0]) {
		return "", false
	}
	return owners[0], true
}
