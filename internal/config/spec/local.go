package spec

import (
	"cmp"
	"net"
	"net/netip"
	"slices"

	"quorate.dev/quorate/internal/model"
)

// HasProxy reports whether an adopted worker has a proxy of its own in front of the API servers, which quorate keeps up to date.
func (s Spec) HasProxy(host string) bool {
	return s.LoadBalancer.Kind == LocalBalancer && slices.Contains(s.adopted().Runs[model.Nginx.String()], host)
}

// apiPort is the port on which the cluster's API servers listen.
func (s Spec) apiPort() string {
	return cmp.Or(s.adopted().Ports["apiServer"], apiPort)
}

// validateLocal checks a cluster whose nodes reach the API on their own loopback.
func validateLocal(r *report, c *Cluster) {
	s := c.Spec
	if s.LoadBalancer.Kind != LocalBalancer {
		return
	}
	if len(s.Adopted.Runs[model.Nginx.String()]) > 0 && s.Adopted.Paths["loadBalancer"] == "" {
		r.bad("spec.adopted.paths.loadBalancer", "the configuration file of the workers' proxy", "missing")
	}
	for _, h := range c.ControlPlanes() {
		if s.HasProxy(h.Name) {
			r.note(Issue{Path: child("spec.adopted.runs", model.Nginx.String()),
				Problem: shown(h.Name) + " is a control plane node, and its API server needs the port on which this proxy listens",
				Next:    "remove the proxy from that host and the host from this list, or use another host"})
		}
	}
	name, port, err := net.SplitHostPort(s.ControlPlaneEndpoint)
	if err != nil {
		return
	}
	_, isHost := c.Host(name)
	if _, notIP := netip.ParseAddr(name); notIP == nil || isHost {
		r.bad("spec.controlPlaneEndpoint", "a dedicated name, or no endpoint", "with loadBalancer.kind local the endpoint resolves to "+
			"127.0.0.1 on every node, and %s names a machine", shown(name))
	}
	if port != s.apiPort() {
		r.bad("spec.controlPlaneEndpoint", "port "+s.apiPort()+", or loadBalancer.kind builtin", "with kind local, control plane nodes "+
			"have no load balancer, so nothing would listen on port %s there", port)
	}
}
