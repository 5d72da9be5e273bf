package goal

import (
	"fmt"
	"net"
	"strings"
)

// Servers returns the API servers that belong behind the endpoint, each as "name address:port".
func (g *Goal) Servers() (out []string) {
	for _, id := range g.IDs() {
		if n := g.Hosts[id].Node; n.ControlPlane {
			out = append(out, n.Name+" "+net.JoinHostPort(n.Address, g.Layout.APIServer.Port))
		}
	}
	return out
}

// OutsideNeeds describes how an external load balancer must be configured.
func (g *Goal) OutsideNeeds() string {
	return fmt.Sprintf("it must forward TCP to %s without terminating TLS; check each server with HTTPS GET %s (200) every second or "+
		"two and take it out after two failures; close connections to a server that is gone; and have an idle timeout of at least 10 minutes",
		strings.Join(g.Servers(), ", "), g.Layout.APIServer.ReadyPath())
}
