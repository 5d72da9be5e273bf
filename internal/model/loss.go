package model

import "slices"

// LossCause is why a host is a single point of failure. Its values are part of the JSON output, and must not change.
type LossCause string

// The causes, the most severe first.
const (
	LosesQuorum   LossCause = "etcd-quorum"
	OnlyAPIServer LossCause = "only-api-server"
	OnlyEtcd      LossCause = "only-etcd-server" // quorum survives, but the remaining API servers use no other member
	OnlyRoute     LossCause = "only-route"       // some nodes have no other route to an API server
	FixedAddress  LossCause = "fixed-address"    // see FixedClient
)

// Loss is a single point of failure.
type Loss struct {
	Host   HostID    `json:"host"`
	Cause  LossCause `json:"cause"`
	CutOff []string  `json:"cutOff,omitempty"` // the nodes or fixed clients that would lose the API
}

// FixedClient is an API client whose server address is set where quorate does not change it.
type FixedClient struct {
	Name     string // such as "DaemonSet kube-system/cilium"
	Server   string // host:port
	Host     HostID // the control plane node that Server is the address of, if any
	Dropped  bool   // Server is an endpoint in the last applied file, but not in the current one
	Workload bool   // if false, it represents all clients of the cluster's endpoint
	Fix      string // how to point a workload elsewhere
}

// Losses explains Health.Fatal, and adds the hosts that fixed clients depend on.
func (c Cluster) Losses() (losses []Loss) {
	health, parts := c.Health(), c.parts()
	serving := c.serving(parts, "")
	for _, id := range health.Fatal {
		loss, after := Loss{Host: id, Cause: OnlyRoute}, c.serving(parts, id)
		switch {
		case health.Etcd && !quorum(parts, id):
			loss.Cause = LosesQuorum
		case len(after) == 0 && slices.Equal(serving, []HostID{id}):
			loss.Cause = OnlyAPIServer
		case len(after) == 0:
			loss.Cause = OnlyEtcd
		default:
			for _, node := range c.IDs() {
				if h := c.Hosts[node]; node != id && h.client() && !slices.Contains(health.Stranded, node) && !c.reaches(node, h.apiWay(), after, id) {
					loss.CutOff = append(loss.CutOff, string(node))
				}
			}
		}
		losses = append(losses, loss)
	}
	if only := c.Announcing(serving); len(only) == 1 && !slices.Contains(health.Fatal, only[0]) { // no kubelet uses the endpoint
		losses = append(losses, Loss{Host: only[0], Cause: OnlyRoute, CutOff: []string{"clients of " + c.KubeVIP.Address}})
	}
	for _, id := range serving {
		loss := Loss{Host: id, Cause: FixedAddress}
		for _, client := range c.Fixed {
			if client.Host == id {
				loss.CutOff = append(loss.CutOff, client.Name)
			}
		}
		if len(loss.CutOff) > 0 && len(c.serving(parts, id)) > 0 {
			losses = append(losses, loss)
		}
	}
	return losses
}

// UsesExternalLB reports whether a node depends on a load balancer whose hosts are unknown, and which Health therefore trusts.
func (c Cluster) UsesExternalLB() bool {
	for _, h := range c.Hosts {
		if way := h.apiWay(); h.client() && way.Kind == SharedBalancer && way.Carriers.IsEmpty() && !c.ThroughKubeVIP(way) {
			return true
		}
	}
	return false
}

// Problem describes the address that the client depends on.
func (f FixedClient) Problem() string {
	if f.Dropped {
		return f.Name + " reaches the API only at " + f.Server + ", which is no longer an endpoint in the cluster file"
	}
	return f.Name + " reaches the API only at " + f.Server + ", the address of " + string(f.Host)
}
