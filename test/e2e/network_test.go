//go:build lab

package e2e

import (
	"cmp"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/ops/drill"
)

// testNetworkIPv6 creates a cluster with a virtual IP on IPv6-only hosts, grows and shrinks it, and recovers etcd.
func testNetworkIPv6(t *testing.T, c *cluster) {
	vip := fmt.Sprintf("FD77:%d::0100", c.Subnet)
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Network, f.Spec.LoadBalancer.VIP = spec.Network{}, &spec.VIP{Address: vip + "/64"}
	})
	c.only(t, "cp1", "w1", "w2")
	c.apply(t).want(t, 0)
	c.only(t, "cp1", "cp2", "cp3", "w1", "w2")
	c.probed(t)
	pods(t, c)
	c.on(t, "w1", `curl -gfsS --cacert /etc/kubernetes/pki/ca.crt "https://[$1]:8443/readyz"`, vip)
	c.kubectl(t, "cp1", "delete", "deployments", "--all") // their pods are pinned to the workers
	c.only(t, c.controlPlanes()...)
	c.apply(t, "--force-drain").want(t, 0)
	testRecover(t, c)
}

// testNetworkBalancers runs HAProxy and nginx on IPv6, with external etcd.
func testNetworkBalancers(t *testing.T, c *cluster) {
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.LoadBalancer = spec.LoadBalancer{Kind: spec.HAProxyBalancer, VIP: &spec.VIP{Address: fmt.Sprintf("fd77:%d::100/64", c.Subnet)}}
		for _, name := range []string{"lb1", "lb2"} {
			f.Spec.Hosts = append(f.Spec.Hosts, spec.Host{Name: name, Address: c.address(t, name), Roles: []string{spec.RoleLoadBalancer}})
		}
	})
	c.converge(t)
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.LoadBalancer, f.Spec.Hosts = spec.LoadBalancer{Kind: "nginx"}, f.Spec.Hosts[:3]
	})
	c.converge(t)
}

// testNetworkSegments adds a worker behind a router, and then converts the cluster to dual-stack.
func testNetworkSegments(t *testing.T, c *cluster) {
	c.behindRouter(t)
	var dual spec.Network
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Hosts[2].InternalAddress = "192.0.2.22"
		dual, f.Spec.Network = f.Spec.Network, spec.Network{}
	})
	c.only(t, "cp1", "w1")
	c.apply(t).want(t, 0)
	c.only(t, "cp1", "w1", "w2")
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
	c.diagnosed(t, "", "")
	run(t, c.dir, "reset", "--yes", "-f", c.File).want(t, 0)
	c.hasNone(t, "w2", `(ip link; nft list tables) | grep quorate || true`)
}

// behindRouter gives w2 an address in another subnet, routed by lb1. Its first address remains for SSH.
func (c *cluster) behindRouter(t *testing.T) {
	c.on(t, "lb1", `ip addr add 192.0.2.1/24 dev host0
sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.host0.send_redirects=0`)
	for _, h := range []string{"cp1", "w1"} {
		c.on(t, h, `ip route add 192.0.2.0/24 via $1`, c.address(t, "lb1"))
	}
	c.on(t, "w2", `set -e; ip addr add 192.0.2.22/24 dev host0; ip route add $2 dev host0; ip route replace $1 via 192.0.2.1`,
		c.Prefix().String(), c.Gateway().String())
}

// testNetworkRefused checks that plan rejects a control plane node with the wrong source address and a worker behind NAT.
func testNetworkRefused(t *testing.T, c *cluster) {
	c.on(t, "cp2", `ip addr add 192.0.2.12/32 dev host0`)
	c.on(t, "w1", `set -e; ip addr add 198.51.100.21/32 dev host0`)
	for _, h := range c.controlPlanes() {
		c.on(t, h, `ip route add unreachable 198.51.100.0/24; ip route add 192.0.2.0/24 dev host0`)
	}
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Hosts[1].InternalAddress = "192.0.2.12"
		f.Spec.Hosts[2].InternalAddress, f.Spec.Hosts[2].SSH = "198.51.100.21", &spec.SSH{Jump: "root@" + c.address(t, "cp1")}
	})
	c.plan(t).want(t, 3).says(t, "etcd accepts this peer only from 192.0.2.12", "it may be behind NAT")
}

// testNetworkAdopted adds an endpoint and two control plane nodes to an IPv6 cluster that plain kubeadm created.
func testNetworkAdopted(t *testing.T, c *cluster) {
	adoptedAndGrown(t, c)
	run(t, c.dir, "status", "-f", c.File).want(t, 0).says(t, "tolerates the loss of any one host")
	c.drilled(t, "hang-apiserver@cp1", "--for", "3s")
}

// adoptedInLabNetworks has kubeadm set up cp1 and w1, with the pod and Service networks of the lab's IP families.
func adoptedInLabNetworks(t *testing.T, c *cluster) {
	network := c.load(t).Spec.Network
	t.Setenv("PODS", network.PodCIDR)
	t.Setenv("SERVICES", network.ServiceCIDR)
	c.adopted(t, "", "cp1", "w1")
}

// adoptedAndGrown has kubeadm set up cp1 and w1. quorate adds an endpoint, its load balancers, cp2 and cp3.
func adoptedAndGrown(t *testing.T, c *cluster) {
	more, endpoint := c.load(t).Spec.Hosts[1:3], c.load(t).Spec.ControlPlaneEndpoint
	adoptedInLabNetworks(t, c)
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.ControlPlaneEndpoint, f.Spec.LoadBalancer = endpoint, spec.LoadBalancer{Kind: spec.BuiltinBalancer}
		f.Spec.Hosts = append(f.Spec.Hosts, more...)
	})
	c.apply(t).want(t, 0)
	c.networked(t, c.of("")...)
	c.nothingToDo(t)
}

// testNetworkRatios logs how IPv6 compares with IPv4, and VXLAN with routes. On IPv6 it also replaces a control plane node.
func testNetworkRatios(t *testing.T, _ *cluster) {
	var four [3]float64
	for _, ip := range []string{"4", "dual", "6"} {
		t.Run(ip, func(t *testing.T) {
			c := newCluster(t, "ratios", 4, 2, "--ip", ip)
			var took [3]float64
			c.only(t, "cp1", "w1", "w2")
			took[0] = c.apply(t).want(t, 0).took.Seconds()
			if ip == "4" {
				routed := c.throughput(t)
				c.edit(t, func(f *spec.Cluster) { f.Spec.Network.Tunnel = true })
				c.apply(t).want(t, 0)
				t.Logf("pod to pod: %.2f GB/s by routes, %.2f of that by VXLAN (target 0.8)", routed, c.throughput(t)/routed)
				c.edit(t, func(f *spec.Cluster) { f.Spec.Network.Tunnel = false })
				c.apply(t).want(t, 0)
			}
			c.only(t, "cp1", "cp2", "cp3", "w1", "w2")
			took[1] = c.apply(t).want(t, 0).took.Seconds()
			took[2] = c.drilled(t, "cut", "--for", "3s").Drills[0].Figure(drill.Reads).Measured.Duration().Seconds()
			for i, what := range []string{"create", "grow", "fail over"} {
				four[i] = cmp.Or(four[i], took[i])
				t.Logf("%s: %.2f s, %.2f of IPv4 (target 1.1)", what, took[i], took[i]/four[i])
			}
			if ip == "6" {
				c.only(t, "cp1", "cp2", "cp4", "w1", "w2")
				c.probed(t)
			}
		})
	}
}

// throughput measures one TCP stream between the two CoreDNS pods and returns the best of three runs in GB/s.
func (c *cluster) throughput(t *testing.T) (best float64) {
	const inPod = `nsenter -n -t $(pidof coredns) socat -u -b 262144 `
	at := strings.Fields(c.kubectl(t, "cp1", "-n", "kube-system", "get", "pods", "-l", "k8s-app=kube-dns", "-o",
		"jsonpath={..nodeName} {..podIP}"))
	for range 3 {
		c.on(t, at[0], `systemd-run -q `+inPod+`TCP-LISTEN:5001,reuseaddr /dev/null; sleep 0.5`)
		begun := time.Now()
		c.on(t, at[1], inPod+`/dev/zero,readbytes=2000000000 TCP:$1:5001`, at[2])
		best = max(best, 2/time.Since(begun).Seconds())
	}
	return best
}

// testNetworkUnits adopts an IPv6 cluster of hand-written units, adds a worker, replaces a control plane node, and runs a drill.
func testNetworkUnits(t *testing.T, c *cluster) {
	c.foreign(t, "binary.sh", "cp1", "cp2", "cp3", "w1")
	c.adopt(t)
	c.joins(t, "w2", spec.RoleWorker)
	c.joins(t, "cp4", spec.RoleControlPlane)
	c.leaves(t, "cp3")
	c.apply(t).want(t, 0).says(t, "its pod CIDR is fd00:30::/64")
	c.nothingToDo(t)
	t.Log(c.drill(t, "run", "--yes", "stop-apiserver@cp4", "--for", "3s").
		says(t, "0 lost; history: linearizable", "workloads were not probed").out)
}
