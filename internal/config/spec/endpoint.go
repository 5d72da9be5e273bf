package spec

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
)

// usedPorts are the ports that the cluster itself listens on.
var usedPorts = func() map[int]string {
	names := map[model.Component]string{model.Nginx: "the load balancer's status page", model.Kubelet: "the kubelet"}
	out := map[int]string{}
	for c := range model.NumComponents {
		if c == model.HAProxy {
			continue // it runs on dedicated hosts
		}
		for _, port := range layout.Systemd().Ports(c) {
			if n, err := strconv.Atoi(port); err == nil {
				out[n] = cmp.Or(names[c], c.String())
			}
		}
	}
	return out
}()

// validateEndpoint checks controlPlaneEndpoint, formerEndpoints and certSANs.
func validateEndpoint(r *report, c *Cluster) {
	const path, example = "spec.controlPlaneEndpoint", "name:port such as api.prod.internal:8443"
	s := c.Spec.ControlPlaneEndpoint
	host, port, err := net.SplitHostPort(s)
	switch {
	case c.Spec.LoadBalancer.Kind == NoBalancer:
		validateNoBalancer(r, c)
	case c.Spec.LoadBalancer.Kind == LocalBalancer && s == "":
	case s == "":
		r.bad(path, example+"; or loadBalancer: {kind: none} for a single control plane node that all clients use directly", "missing")
	case err != nil && (strings.Contains(err.Error(), "missing port") || !strings.Contains(s, ":")):
		r.bad(path, example, "%s has no port", shown(s))
	case err != nil:
		r.instead(path, endpointIn(s), example, "%s is not name:port", shown(s))
	default:
		validateEndpointHost(r, c, path, host)
		validateEndpointPort(r, c, path, port)
		if !r.origins.Cloned(model.Kubelet) { // hand-written units come with their own node-local load balancer
			validateLoopbackEndpoint(r, c, path, host, port)
		}
	}
	validateFormer(r, c)
	for i, san := range c.Spec.CertSANs {
		name := strings.TrimPrefix(san, "*.")
		if _, err := netip.ParseAddr(san); err != nil && (looksLikeIP(san) || !isSubdomain(name)) {
			r.bad(item("spec.certSANs", i), "a DNS name or an IP address, without a port", "%s is neither", shown(san))
		}
	}
}

// endpointIn extracts a valid endpoint from a URL, or from one with a malformed DNS name. It returns "" if it cannot.
func endpointIn(s string) string {
	host, port, err := net.SplitHostPort(strings.Trim(strings.TrimPrefix(s, "https:"), "/"))
	if name := AsName(host); err == nil && name != "" && port != "" {
		return net.JoinHostPort(name, port)
	}
	return ""
}

// validateFormer checks the former endpoints, which keep working beside the current one.
func validateFormer(r *report, c *Cluster) {
	for i, e := range c.Spec.FormerEndpoints {
		at := item("spec.formerEndpoints", i)
		host, port, err := net.SplitHostPort(e)
		n, bad := strconv.ParseUint(port, 10, 16)
		_, notIP := netip.ParseAddr(host)
		switch {
		case err != nil || bad != nil || n == 0 || notIP != nil && (looksLikeIP(host) || !isSubdomain(host)):
			r.bad(at, "name:port, as it was in controlPlaneEndpoint", "%s is not name:port", shown(e))
		case c.Spec.LoadBalancer.Kind == NoBalancer:
			r.bad(at, "a controlPlaneEndpoint that replaces it, or no former endpoints", "the cluster has no endpoint")
		case e == c.Spec.ControlPlaneEndpoint:
			r.bad(at, "endpoints that the cluster had before", "%s is the current endpoint", shown(e))
		}
	}
}

// validateNoBalancer checks a cluster without a load balancer, where all clients use the only control plane node.
func validateNoBalancer(r *report, c *Cluster) {
	const instead = "a load balancer such as {kind: builtin}, with controlPlaneEndpoint: api.prod.internal:8443"
	if s := c.Spec.ControlPlaneEndpoint; s != "" {
		r.bad("spec.loadBalancer.kind", "builtin or nginx, or no controlPlaneEndpoint", "nothing would route from the endpoint %s to the "+
			"control plane", shown(s))
	}
	if n := len(c.ControlPlanes()); n > 1 {
		r.bad("spec.loadBalancer.kind", instead, "%d control plane nodes but no load balancer in front of them: "+
			"workers would depend on a single one", n)
	}
}

func validateEndpointHost(r *report, c *Cluster, path, host string) {
	_, err := netip.ParseAddr(host)
	vip := c.Spec.VIPAddress()
	_, isHost := c.Host(host)
	switch {
	case host == "" || err != nil && (looksLikeIP(host) || !isSubdomain(host)):
		r.instead(path, endpointIn(c.Spec.ControlPlaneEndpoint), "a lowercase DNS name", "%s is not a name", shown(host))
	case c.Spec.LoadBalancer.Kind == HAProxyBalancer && err == nil && host != vip:
		r.bad(path, "a name, or loadBalancer.vip.address", "%s is a different address", host)
	case c.Spec.LoadBalancer.Kind == HAProxyBalancer && (host == "localhost" || isHost):
		r.bad(path, "a dedicated name: on each host it resolves to loadBalancer.vip.address", "%s is already the name of a machine", host)
	}
}

func validateEndpointPort(r *report, c *Cluster, path, port string) {
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil || n == 0 {
		r.bad(path, "1 to 65535, such as 8443", "%s is not a port", shown(port))
		return
	}
	if c.Spec.LoadBalancer.Kind == HAProxyBalancer {
		validateHAProxyPort(r, c, path, int(n))
	}
}

// validateLoopbackEndpoint checks the endpoint of a node-local load balancer that quorate installs.
func validateLoopbackEndpoint(r *report, c *Cluster, path, host, port string) {
	if !c.Spec.LoadBalancer.OnEveryHost() {
		return
	}
	_, isHost := c.Host(host)
	if _, err := netip.ParseAddr(host); err == nil {
		r.bad(path, "a name: with a node-local load balancer it resolves to 127.0.0.1 on every host", "%s is an address", host)
	} else if host == "localhost" || isHost {
		r.bad(path, "a dedicated name: with a node-local load balancer it resolves to 127.0.0.1 on every host",
			"%s is already the name of a machine", host)
	}
	n, _ := strconv.Atoi(port)
	if user, used := usedPorts[n]; used {
		r.bad(path, "another port, such as 8443", "port %d is used by %s on the same host", n, user)
	}
	low, high, ok := portRange(c.Spec.Network.NodePortRange)
	if ok && low <= n && n <= high {
		r.badIfNew(path, "another port, such as 8443", "port %d is inside nodePortRange %s", n, c.Spec.Network.NodePortRange)
	}
}

// hasAddress reports whether any host has this name or address.
func (c *Cluster) hasAddress(at string) bool {
	return slices.ContainsFunc(c.Spec.Hosts, func(h Host) bool { return at == h.Name || at == h.Address || at == h.InternalAddress })
}
