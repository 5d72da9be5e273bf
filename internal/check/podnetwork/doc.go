// Package podnetwork checks nodes from the side of their pods: that a pod gets an address from the node's range, and reaches
// pods on other nodes, and cluster DNS and the API, both through their Services and at each endpoint.
//
// Requests are sent by the host's own bash and curl from inside a pod's network namespace, which is found through the pod's cgroup.
// That needs no image, no exec and no client for the container runtime. Verify, for apply, starts a pod on each node. Inspect, for
// doctor, changes nothing: it uses pods that already run, and the host's network on a node without any.
package podnetwork
