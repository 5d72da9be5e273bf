// Package failover applies quorate-lb's health checks to a node's connections to the kubernetes Service, which kube-proxy keeps
// sending to a failed API server until that server's lease expires.
//
// It runs as a second process (quorate-lb -failover), so that the one that accepts connections needs no capabilities. [Run] polls
// the load balancer for its [Verdict]. While one server is out of rotation and another is ready, an nftables table sends new
// connections to the ready ones, ahead of kube-proxy's rules, and resets those that are open to a server that has failed.
//
// It fails open. Every rule depends on a set whose elements expire within seconds, so the rules stop matching when this process
// dies or hangs. They are withdrawn when the load balancer does not respond, or finds no server ready.
package failover
