package topology

import "strings"

// Node holds what renderers need to know about a host.
type Node struct {
	Name    string // node name, also the etcd member's name
	Address string // internal address
	PodCIDR string // the node's pod CIDR; "" if the controller manager allocates it
	// The address and pod CIDR in the second IP family of a dual-stack cluster.
	SecondAddress, SecondPodCIDR string

	ControlPlane bool
	Worker       bool
	Etcd         bool
	LoadBalancer bool
}

// Addresses returns the node's addresses in the form of the kubelet's --node-ip.
func (n Node) Addresses() string { return strings.TrimSuffix(n.Address+","+n.SecondAddress, ",") }
