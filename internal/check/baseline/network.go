package baseline

import (
	"context"
	"errors"
	"maps"
	"net"
	"path"
	"slices"

	"quorate.dev/quorate/internal/check/podnetwork"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// peers returns the hosts that try to connect to each other: those of the stage, another API server, and another etcd member.
func peers(ob *observe.Observation, b *Baseline) []model.HostID {
	candidates := lists.Where(lists.Without(ob.LoggedIn(), b.Leaving), func(id model.HostID) bool { return ob.Have.Hosts[id].Up() })
	others := lists.Without(candidates, b.Hosts)

	ids := lists.Without(candidates, others)
	for _, component := range []model.Component{model.APIServer, model.Etcd} {
		if other, found := lists.Find(others, func(id model.HostID) bool { return ob.Have.At(id).Runs(component) }); found {
			ids = lists.Add(ids, other)
		}
	}
	return ids
}

// connections returns the addresses on some hosts that one host has to reach, by name.
func connections(ob *observe.Observation, from model.HostID, to []model.HostID) map[string]string {
	client, at := ob.Have.At(from), ob.Goal.Layout
	ports := []struct {
		name, port string
		server     model.Component
		needed     bool
	}{
		{"kube-apiserver", at.APIServer.Port, model.APIServer, client.Roles.Node()},
		{"kubelet", at.Kubelet.Port, model.Kubelet, client.Runs(model.APIServer)},
		{"etcd", at.Etcd.ClientPort, model.Etcd, client.Runs(model.APIServer)},
		{"etcd-peer", at.Etcd.PeerPort, model.Etcd, client.Runs(model.Etcd)},
	}

	found := map[string]string{}
	for _, id := range lists.Without(to, []model.HostID{from}) {
		server := ob.Have.At(id)
		for _, p := range ports {
			if p.needed && server.Runs(p.server) {
				found[path.Join("connection", string(id), p.name)] = net.JoinHostPort(server.Address, p.port)
			}
		}
	}
	return found
}

// tryConnections opens new connections. The components' own outlive a change to a firewall, and so hide it until they restart.
func tryConnections(ctx context.Context, from host.Dialer, addresses map[string]string) (results, error) {
	ctx, cancel := limits.With(ctx, limits.ServiceRequest)
	defer cancel()

	names := slices.Collect(maps.Keys(addresses))
	errs := make([]error, len(names))
	host.Each(names, func(i int, name string) {
		conn, err := from.Dial(ctx, "tcp", addresses[name])
		if err == nil {
			_ = conn.Close() // nothing was sent
		}
		errs[i] = err
	})

	found := results{}
	for i, name := range names {
		switch err := errs[i]; {
		case err == nil:
			found[name] = ""
		case errors.Is(err, host.ErrUnreachable):
			return nil, err
		case errors.Is(err, context.DeadlineExceeded):
			found[name] = "a new connection to " + addresses[name] + " timed out"
		default:
			found[name] = "a new connection failed: " + err.Error()
		}
	}
	return found, nil
}

// tryPodNetwork sends requests between test pods on some nodes and on others.
func (c *Checker) tryPodNetwork(ctx context.Context, ob *observe.Observation, api *kubeapi.Client, ids []model.HostID) (results, error) {
	network := podnetwork.Cluster{Seen: ob, API: api, Hosts: map[model.HostID]host.Host{}}
	for _, id := range ob.LoggedIn() {
		network.Hosts[id] = c.host(ob, id)
	}
	nodes, err := network.Verify(ctx, ids, nil)

	found := results{}
	for _, n := range nodes {
		name := path.Join(podnetwork.Check, string(n.Node))
		switch {
		case len(n.Losses) > 0:
			found[name] = n.Losses[0].Problem
		case n.Failed():
			found[name] = n.Problems[0].Problem
		case len(n.Unknown) > 0:
			found[name] = "could not check " + n.Unknown[0]
		default:
			found[name] = ""
		}
	}
	return found, err
}
