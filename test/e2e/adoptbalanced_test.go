//go:build lab

package e2e

import (
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

// testAdoptBehindHAProxy moves a cluster from an HAProxy on its control plane node to quorate-lb on another port, with that HAProxy
// running or already stopped. Once it is gone, kube-proxy must still create rules for new Services.
func testAdoptBehindHAProxy(t *testing.T, c *cluster) { behindHAProxy(t, c, true) }

func testAdoptBehindDeadHAProxy(t *testing.T, c *cluster) { behindHAProxy(t, c, false) }

func behindHAProxy(t *testing.T, c *cluster, lives bool) {
	const old = "api.example.com:8443"
	c.on(t, "cp1", `cat >/etc/haproxy/haproxy.cfg <<END && systemctl start haproxy
listen api
 bind :8443
 timeout connect 2s
 timeout client 1h
 timeout server 1h
 server cp1 $1:6443
END`, c.address(t, "cp1"))
	c.adopted(t, old, "cp1", "w1")

	t.Log("its owner is told of a new control plane")
	c.on(t, "cp2", `echo "$1 api.example.com" >>/etc/hosts`, c.address(t, "cp1"))
	c.joins(t, "cp2", spec.RoleControlPlane)
	c.plan(t).want(t, 2).says(t, "load balancer", c.address(t, "cp2")+":6443")
	c.leaves(t, "cp2")

	if !lives {
		c.on(t, "cp1", `systemctl stop haproxy`)
	}
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.ControlPlaneEndpoint, f.Spec.FormerEndpoints = "api.example.com:9443", []string{old}
		f.Spec.LoadBalancer = spec.LoadBalancer{Kind: spec.BuiltinBalancer}
	})
	c.converge(t)
	if lives {
		c.on(t, "cp1", `ss -Hltnp 'sport = :8443' | grep -q haproxy && systemctl stop haproxy`)
	}
	c.edit(t, func(f *spec.Cluster) { f.Spec.FormerEndpoints = nil })
	c.apply(t).want(t, 0)
	c.byHand(t, "expose", "deployment/web", "--name=afterwards", "--port=80")
	for _, h := range []string{"cp1", "w1"} {
		c.awaitScript(t, h+" has rules for a new Service", h, `nft list table ip kube-proxy | grep default/afterwards`)
	}
}
