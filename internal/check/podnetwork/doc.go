// Package podnetwork checks nodes from the point of view of their pods: that a pod gets an address from the node's pod CIDR, and can
// reach pods on other nodes, cluster DNS and the API, both through their Services and at each endpoint.
//
// Requests are sent by the host's own bash and curl from inside a pod's network namespace, which is found through the pod's cgroup. That
// needs no image, no exec and no client for the container runtime. Verify, which apply uses, starts a pod on each node. Inspect, which
// doctor uses, changes nothing: it uses running pods, or the host network on a node without any.
package podnetwork
