// Package scratch serves a snapshot with a temporary etcd and API server on the local machine, so that its objects can be read.
// Neither can reach the cluster, and both end with quorate.
package scratch
