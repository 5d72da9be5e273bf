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
	CutOff []string  `json:"cutOff,omitempty"` // the nodes or fixed clients that would lose their server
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
				if h := c.Hosts[node]; node != id && h.client() && !slices.Contains(health.Stranded, node) &&
					!c.reaches(node, h.apiRoute(), after, id) {
					loss.CutOff = append(loss.CutOff, string(node))
				}
			}
		}
		losses = append(losses, loss)
	}
	if only := c.Announcing(serving); len(only) == 1 && !slices.Contains(health.Fatal, only[0]) { // no kubelet uses the endpoint
		losses = append(losses, Loss{Host: only[0], Cause: OnlyRoute, CutOff: []string{"clients of " + c.KubeVIP.Address}})
	}
	return append(losses, c.fixedLosses(parts)...)
}

// UsesExternalLB reports whether a node depends on a load balancer whose hosts are unknown, and which Health therefore trusts.
func (c Cluster) UsesExternalLB() bool {
	for _, h := range c.Hosts {
		if route := h.apiRoute(); h.client() && route.Kind == SharedBalancer && route.Carriers.IsEmpty() && !c.ThroughKubeVIP(route) {
			return true
		}
	}
	return false
}
