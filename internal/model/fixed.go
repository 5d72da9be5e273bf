package model

import "slices"

// FixedClient is a client whose server addresses are set where quorate does not change them.
type FixedClient struct {
	Name    string  // such as "DaemonSet kube-system/cilium"
	Server  string  // those addresses
	Hosts   HostSet // the hosts behind them, as far as they are known
	Needs   FixedNeed
	Dropped bool   // Server is an endpoint in the last applied file, but not in the current one
	Blocks  bool   // a plan must not remove what it needs; false for the clients of an endpoint at one node's address
	Fix     string // how to point it elsewhere
	// Separate means that a restart of the host's own components does not count as an outage for it. It connects to a proxy or a second
	// etcd, or is a Kubernetes component, which reconnects.
	Separate bool
}

// FixedNeed is what a FixedClient needs from its hosts.
type FixedNeed uint8

// The needs.
const (
	AnyAPIServer  FixedNeed = iota
	AnyEtcdMember           // such as a network plugin that stores its data in the cluster's etcd
	MostHosts               // they run a second etcd cluster
	AnyNode                 // they are the control plane nodes that can hold a virtual IP
)

// Role returns the role that a host must keep in order to serve the need.
func (n FixedNeed) Role() Role {
	if n == AnyEtcdMember || n == MostHosts {
		return EtcdHost
	}
	return ControlPlane
}

// Providers returns the hosts that could serve a need now. A second etcd cluster and the daemon of a virtual IP are not modelled, so they
// count as working for as long as the host's own etcd member or API server runs.
func (c Cluster) Providers(n FixedNeed) []HostID {
	if n == AnyAPIServer {
		return c.Serving()
	}
	return slices.DeleteFunc(slices.Clone(c.critical), func(id HostID) bool {
		h := c.Hosts[id]
		return !h.Up() || n == AnyNode && !h.Runs(APIServer) || n != AnyNode && !h.Runs(Etcd)
	})
}

// ServedBy reports whether the client works with only these providers.
func (f FixedClient) ServedBy(providers []HostID) bool {
	all := len(f.Hosts.List())
	working := all - len(f.Hosts.Without(SetOf(providers...)).List())
	return working > 0 && (f.Needs != MostHosts || 2*working > all)
}

// servedClients returns the clients that depend on particular hosts, and that work while these API servers are serving.
func (c Cluster) servedClients(serving []HostID) (served []FixedClient) {
	for _, client := range c.Fixed {
		providers := c.Providers(client.Needs)
		if client.Separate {
			providers = slices.DeleteFunc(client.Hosts.List(), func(id HostID) bool { return !c.At(id).Up() })
		}
		if client.ServedBy(providers) {
			served = append(served, client)
		}
	}

	if c.KubeVIP.Address != "" && len(c.Announcing(serving)) > 0 {
		served = append(served, FixedClient{Name: "clients of " + c.KubeVIP.Address, Server: c.KubeVIP.Address, Needs: AnyNode,
			Fix: "make sure that kube-vip works on the other control plane nodes"})
	}
	return served
}

// Problem describes the addresses that the client depends on.
func (f FixedClient) Problem() string {
	of := ", the address of " + f.Hosts.String()
	if len(f.Hosts.List()) > 1 {
		of = ", the addresses of " + f.Hosts.String()
	}
	switch {
	case f.Dropped:
		return f.Name + " reaches the API only at " + f.Server + ", which is no longer an endpoint in the cluster file"
	case f.Needs == AnyEtcdMember:
		return f.Name + " reaches etcd only at " + f.Server + of
	case f.Needs == MostHosts:
		return f.Name + " are stored in a second etcd cluster, which needs a majority of " + f.Hosts.String()
	case f.Needs == AnyNode:
		return "of the control plane nodes that could be queried, only " + f.Hosts.String() + " can hold the virtual IP of the endpoint " +
			f.Server
	}
	return f.Name + " reaches the API only at " + f.Server + of
}

// fixedLosses returns the hosts whose loss would leave the API serving, but cut off fixed clients.
func (c Cluster) fixedLosses(parts []part) (losses []Loss) {
	for _, id := range c.critical {
		loss := Loss{Host: id, Cause: FixedAddress}
		for _, client := range c.Fixed {
			providers := c.Providers(client.Needs)
			if client.ServedBy(providers) && !client.ServedBy(SetOf(providers...).Without(SetOf(id)).List()) {
				loss.CutOff = append(loss.CutOff, client.Name)
			}
		}
		if len(loss.CutOff) > 0 && len(c.serving(parts, id)) > 0 {
			losses = append(losses, loss)
		}
	}
	return losses
}
