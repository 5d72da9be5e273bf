package observe

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// Traits extracts the facts that the goal depends on. A host's pod CIDR comes from its own CNI configuration, or else from other hosts'
// routes to it.
func Traits(file *spec.Cluster, facts map[model.HostID]inspect.Facts,
	nodes map[model.HostID]kubeapi.NodeStatus) map[model.HostID]goal.HostTraits {
	out := map[model.HostID]goal.HostTraits{}
	var past []string
	for _, f := range facts {
		past = append(past, f.SupersededIDs()...)
	}
	routes, gateways := routesOf(file, facts)
	for id, f := range facts {
		if cidr := inspect.Subnet(f.Conflist); cidr != "" {
			n, isNode := nodes[id]
			// A removed host keeps its pod CIDR until it is cleaned up. Routes to it remain while it responds and may run pods.
			s := goal.HostTraits{PodCIDR: cidr, NodePodCIDR: n.PodCIDR, NodeSince: n.Since}
			if pods := isNode || len(nodes) == 0 || f.Up(model.Kubelet); pods && f.Err == nil {
				second, _ := file.Spec.Network.SecondCIDR(cidr) // on error, no host has a route to it
				s.Address, s.SecondAddress = cmp.Or(n.Address, gateways[cidr]), gateways[second]
			}
			out[id] = s
		}
	}
	at, anyBound := goal.LayoutOf(file), slices.ContainsFunc(slices.Collect(maps.Values(facts)), isBound)
	for _, h := range file.Spec.Hosts {
		f := facts[model.HostID(h.Name)]
		address := h.Internal()
		s := goal.HostTraits{CgroupV1: f.CgroupV1, ReadOnlyUsr: f.ReadOnlyUsr, ResolvConf: f.ResolvConf, StreamModule: f.StreamModule,
			Interface: f.Interfaces[address], PodCIDR: inspect.Subnet(f.Conflist), Taken: f.Taken(file), CloudInit: f.CloudInit}
		n := nodes[model.HostID(h.Name)]
		s.NodePodCIDR, s.NodeSince, s.Near, s.SELinux, s.OldHost = n.PodCIDR, n.Since, f.Near, f.SELinux, f.OldHost()
		s.APIServer, s.Etcd, s.Brought = f.Services[model.APIServer].Version, f.Services[model.Etcd].Version, f.Brought
		s.Docker, s.PackagedRuntime, s.RuntimeDropIns = f.DockerUnit, f.Containerd.Used, f.RuntimeDropIns
		s.EtcdCluster, s.ElectionTimeout = current(f, past), f.EtcdFlags.One("election-timeout")
		s.EndpointAt, s.NamesLoopback = f.EndpointAt, topology.Resolve(f.HostsBlock, file.EndpointHost()) == layout.Loopback
		s.Listed, s.APIOffLoopback = topology.Names(f.HostsBlock), apiOffLoopback(at, f, address, anyBound)
		s.ServesAPIPort = slices.ContainsFunc(f.Listeners, func(l inspect.Listener) bool {
			return l.Port == at.APIServer.Port && l.Unit == at.Unit(model.Balancer)
		})
		_, queried := facts[model.HostID(h.Name)]
		s.NamesLoopback = s.NamesLoopback || !queried // so that the first inspection covers a quorate-lb that may be there
		s.NewMember = queried && f.Err == nil && (f.Bootstrapped || !f.Data && f.EtcdFlags == nil)
		s.Blank, s.Certs = queried && (f.Blank() || f.Ours()), f.Files
		if link := f.Inventory.Kubelet(at.Kubelet).ClientPEM; link != at.Kubelet.ClientPEM {
			s.KubeletClient = link
		}
		if !at.Origins.Kubeadm() {
			s.Renewable = f.Inventory.Renewable()
		}
		if h.Has(spec.RoleControlPlane) || h.Has(spec.RoleWorker) { // another host may have taken a node's previous address
			s.PodCIDR = cmp.Or(s.PodCIDR, routes[address])
		}
		if f.Marker != "" && f.KubeletCert != nil {
			s.KubeletRoot = f.KubeletRoot
		}
		if s.Restored, s.Lost = restoredOn(h, f); f.Recovery != nil && f.DataOf == f.Recovery.ID {
			s.Moved = f.Recovery.Moved
		}
		if s.Addresses = otherAddresses(at, f, address); len(s.Addresses.Previous) == 0 && !f.Data {
			s.Addresses.Previous = movingAlong(file, facts, f, address)
		}
		out[model.HostID(h.Name)] = s
	}
	if slices.Contains(past, etcd.LostCluster) {
		reserveLost(file, routes, out)
	}
	return out
}

// isBound reports whether a host's API server is a static pod that does not listen on loopback.
func isBound(f inspect.Facts) bool {
	return f.Services[model.APIServer].Pod && f.AtAPI != "" && !inspect.Loopback(f.AtAPI)
}

// apiOffLoopback is isBound for a host with a manifest. Another host goes by its kubelet's server while its manifest is moved aside, or
// else by the hosts that it is about to copy.
func apiOffLoopback(at layout.Layout, f inspect.Facts, address string, anyBound bool) bool {
	if f.Services[model.APIServer].Installed {
		return isBound(f)
	}
	own := slices.ContainsFunc(append(f.Previous(address), address), func(a string) bool { return f.Server == at.APIServer.URL(a) })
	return own || anyBound && f.Server != at.APIServer.URL(layout.Loopback)
}

// reserveLost keeps the new hosts of a restore from taking the pod CIDRs that surviving nodes still route to the lost ones, so that
// those can rejoin if they come back. In a pod network that is too small for both, the new hosts come first.
func reserveLost(file *spec.Cluster, routes map[string]string, traits map[model.HostID]goal.HostTraits) {
	if _, err := file.PodCIDRs(len(file.Spec.Hosts) + len(routes)); err != nil {
		return
	}
	held := map[string]bool{}
	for _, t := range traits {
		held[t.PodCIDR], held[t.NodePodCIDR] = true, true
	}
	for address, cidr := range routes {
		if !held[cidr] {
			traits[model.HostID(address)] = goal.HostTraits{PodCIDR: cidr}
		}
	}
}

// routesOf returns the pod CIDRs by address and the addresses by pod CIDR, according to the hosts' routes. Any host could lie, so control
// plane nodes take precedence.
func routesOf(file *spec.Cluster, facts map[model.HostID]inspect.Facts) (cidrs, addresses map[string]string) {
	cidrs, addresses = map[string]string{}, map[string]string{}
	ids := slices.Sorted(maps.Keys(facts))
	slices.SortStableFunc(ids, func(a, b model.HostID) int { return trusted(file, b) - trusted(file, a) })
	read := map[string]bool{} // every node has nearly the same lines
	for _, id := range ids {
		for l := range strings.Lines(facts[id].Routes) {
			if l = strings.TrimSpace(l); read[l] {
				continue
			}
			read[l] = true
			w := strings.Fields(l)
			if len(w) < 5 || w[0] != "route" || w[1] != "replace" {
				continue
			}
			if _, host, tunnelled := strings.Cut(l, " # "); tunnelled {
				w[4] = host
			}
			if _, known := cidrs[w[4]]; !known {
				cidrs[w[4]] = w[2]
			}
			if _, known := addresses[w[2]]; !known {
				addresses[w[2]] = w[4]
			}
		}
	}
	return cidrs, addresses
}

// trusted returns 1 for the control plane nodes in the file, which have full access anyway, and 0 for other hosts.
func trusted(file *spec.Cluster, id model.HostID) int {
	h, there := file.Host(string(id))
	return model.Ordinal(there && h.Has(spec.RoleControlPlane))
}

// current returns the etcd cluster IDs in a host's data and in its route to etcd, omitting superseded ones.
func current(f inspect.Facts, superseded []string) goal.EtcdCluster {
	of := goal.EtcdCluster{Data: f.DataOf, Route: f.Balancer.Cluster}
	if slices.Contains(superseded, of.Data) {
		of.Data = ""
	}
	if slices.Contains(superseded, of.Route) {
		of.Route = ""
	}
	return of
}
