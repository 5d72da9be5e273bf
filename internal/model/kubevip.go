package model

import "slices"

// KubeVIP describes the kube-vip static pods that announce the endpoint's address. It is zero if no host was seen to have one.
type KubeVIP struct {
	Address string
	// Source is the host whose manifest new control plane nodes get, and Manifest is its path.
	Source                  HostID
	SourceAddress, Manifest string
	Holder                  HostID // the host on which the address was seen, if any
}

// KubeVIPPod is the state of that static pod on one host.
type KubeVIPPod struct {
	Installed, Running bool
	Updated            bool // quorate updates the kubeconfig that it mounts
	Stale              bool // it is running with CA certificates or a client certificate that are being replaced
	Expired            bool // it is running with an expired client certificate, and so cannot take over the address
}

func (p KubeVIPPod) works() bool { return p.Running && !p.Expired }

// KubeVIPNodes returns the hosts on which kube-vip is running, whether or not it works.
func (c Cluster) KubeVIPNodes() []HostID {
	return slices.DeleteFunc(slices.Clone(c.IDs()), func(id HostID) bool { return !c.Hosts[id].KubeVIP.Running })
}

// Announcing returns those of the serving hosts that can hold kube-vip's address. kube-vip needs the API server on its own host, both for
// its lease and to serve the address.
func (c Cluster) Announcing(serving []HostID) []HostID {
	return slices.DeleteFunc(slices.Clone(serving), func(id HostID) bool { return !c.Hosts[id].KubeVIP.works() })
}

// ThroughKubeVIP reports whether a route leads to kube-vip's address.
func (c Cluster) ThroughKubeVIP(w Route) bool {
	return c.KubeVIP.Address != "" && w.Kind == SharedBalancer && w.Carriers.IsEmpty()
}
