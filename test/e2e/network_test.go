//go:build lab && long

package e2e

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/spec"
)

// TestNetworkIPv6: hosts without IPv4 are made a cluster with a virtual address, which grows, is recovered and shrinks.
func TestNetworkIPv6(t *testing.T) {
	for _, flavour := range []string{"systemd", spec.FlavourKubeadm} {
		t.Run(flavour, func(t *testing.T) {
			c := newCluster(t, "six", 3, 2, "--ip", "6")
			vip := fmt.Sprintf("FD77:%d::0100", c.Subnet)
			c.edit(t, func(f *spec.Cluster) {
				f.Spec.Kubernetes.Flavour, f.Spec.Network, f.Spec.LoadBalancer.VIP = flavour, spec.Network{}, &spec.VIP{Address: vip + "/64"}
			})
			only := c.chooser(t)
			only("cp1", "w1", "w2")
			c.apply(t).want(t, 0)
			only(c.of("")...)
			c.probed(t)
			c.nothingToDo(t)
			pods(t, c)
			c.on(t, "w1", `curl -gfsS --cacert /etc/kubernetes/pki/ca.crt "https://[$1]:8443/readyz"`, vip)
			c.kubectl(t, "cp1", "delete", "deployments", "--all") // their pods name their nodes
			only(c.controlPlanes()...)
			c.apply(t, "--force-drain").want(t, 0)
			c.Hosts = c.Hosts[:3]
			recovered(t, c, "cp1", "cp2", "cp3")
		})
	}
}

// TestNetworkBalancers: HAProxy and nginx on IPv6, with etcd on a host of its own.
func TestNetworkBalancers(t *testing.T) {
	c := newCluster(t, "sixlb", 1, 1, "--ip", "6", "--etcd", "1", "--load-balancers", "2")
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.LoadBalancer = spec.LoadBalancer{Kind: spec.HAProxyBalancer, VIP: &spec.VIP{Address: fmt.Sprintf("fd77:%d::100/64", c.Subnet)}}
		for _, name := range []string{"lb1", "lb2"} {
			f.Spec.Hosts = append(f.Spec.Hosts, spec.Host{Name: name, Address: c.address(t, name), Roles: []string{spec.RoleLoadBalancer}})
		}
	})
	c.apply(t).want(t, 0)
	c.nothingToDo(t)
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.LoadBalancer, f.Spec.Hosts = spec.LoadBalancer{Kind: "nginx"}, f.Spec.Hosts[:3]
	})
	c.apply(t).want(t, 0)
	c.nothingToDo(t)
}

// TestNetworkSegments: a worker behind a router joins a cluster, which then becomes dual stack.
func TestNetworkSegments(t *testing.T) {
	for _, flavour := range []string{"systemd", spec.FlavourKubeadm} {
		t.Run(flavour, func(t *testing.T) {
			c := newCluster(t, "far", 1, 2, "--ip", "dual", "--load-balancers", "1")
			c.behindRouter(t)
			var dual spec.Network
			c.edit(t, func(f *spec.Cluster) {
				f.Spec.Kubernetes.Flavour, f.Spec.Hosts[2].InternalAddress = flavour, "192.0.2.22"
				dual, f.Spec.Network = f.Spec.Network, spec.Network{}
			})
			only := c.chooser(t)
			only("cp1", "w1")
			c.apply(t).want(t, 0)
			only("cp1", "w1", "w2")
			c.apply(t).want(t, 0).says(t, "uses VXLAN")
			pods(t, c)

			c.edit(t, func(f *spec.Cluster) { f.Spec.Network = dual })
			t.Log(c.apply(t, "--accept-outage").want(t, 0).out)
			c.nothingToDo(t)
			c.kubectl(t, "cp1", "delete", "pods", "--all")
			c.overIPv6(t)
			for ip := range strings.FieldsSeq(c.kubectl(t, "cp1", "get", "pods", "-l", "app=web", "-o", "jsonpath={..podIPs[*].ip}")) {
				full := "http://" + net.JoinHostPort(ip, "8080") + "/" + strings.Repeat("x", 30000) // twenty packets
				c.kubectl(t, "cp1", "exec", "deploy/client", "--", "/quorate-test", "get", full)
				c.on(t, "w2", `curl -gfsS -m 5 "$1"`, full)
			}
			run(t, c.dir, "reset", "--yes", "-f", c.File).want(t, 0)
			if left := c.on(t, "w2", `(ip link; nft list tables) | grep quorate || true`); left != "" {
				t.Errorf("w2 still has %s", left)
			}
		})
	}
}

// behindRouter gives w2 an address of another network, to which lb1 routes. Its first one remains for SSH.
func (c *cluster) behindRouter(t *testing.T) {
	c.on(t, "lb1", `ip addr add 192.0.2.1/24 dev host0
sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.host0.send_redirects=0`)
	for _, h := range []string{"cp1", "w1"} {
		c.on(t, h, `ip route add 192.0.2.0/24 via $1`, c.address(t, "lb1"))
	}
	c.on(t, "w2", `set -e; ip addr add 192.0.2.22/24 dev host0; ip route add $2 dev host0; ip route replace $1 via 192.0.2.1`,
		c.Prefix().String(), c.Gateway().String())
}
