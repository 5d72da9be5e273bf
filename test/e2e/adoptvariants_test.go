//go:build lab

package e2e

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

// The clusters in this file differ from the installers' defaults in ways that a new or a removed node must account for.

// testKubesprayOptions adds a control plane node and replaces the only worker. The new nodes need files, a CNI plugin and a serving
// certificate that kubeadm does not bring, and the first node runs a second etcd.
func testKubesprayOptions(t *testing.T, c *cluster) {
	for _, h := range []string{"cp1", "w1"} {
		c.debian(t, h, "containernetworking-plugins")
	}
	t.Setenv("OPTIONS", "yes")
	t.Setenv("CHAINED", "bandwidth")
	c.adoptInstalled(t, "kubespray.sh")
	run(t, c.dir, "etcd", "snapshot", "save", "--to", "main.db", "-f", c.File).want(t, 0)
	sh(t, c.dir, `grep -qa /registry/namespaces/kube-system main.db`)

	c.joins(t, "cp2", spec.RoleControlPlane)
	c.joins(t, "w2", spec.RoleWorker)
	c.leaves(t, "w1")
	c.on(t, "w1", `ls /data/pods/*/volumes && echo mine >/data/other`)
	c.apply(t).want(t, 0).says(t, "verified the pod network on", "cp2, w2 in ")
	c.on(t, "w1", `[ ! -e /data/pods ] && grep mine /data/other`)
	c.on(t, "w2", `ls /data/pods/*/volumes`) // where a storage driver's DaemonSet looks for them
	c.nothingToDo(t)
	c.edit(t, func(f *spec.Cluster) { delete(f.Spec.Adopted.Paths, "kubeletRoot") })
	c.plan(t).want(t, 2).says(t, "store the cluster file (changed)", "1 stage, 1 step,") // no kubelet restarts
	c.podsWork(t, "cp2", "cp1", "w2")                                                    // with kubectl exec, through the new API server
	c.on(t, "cp2", `grep -q '"subresource":"exec"' /var/log/kubernetes/audit/api.log`)

	c.leaves(t, "cp1")
	c.plan(t).want(t, 3).says(t, "second etcd cluster, which needs a majority of cp1")
}

// unusedAddress returns an address in the lab's network that no host has.
func (c *cluster) unusedAddress(t *testing.T) string { return c.bridge(t) + "00" }

// testAdoptWorkerProxy has a static pod on the worker that stands for an IPVS load balancer with the API servers in its arguments.
func testAdoptWorkerProxy(t *testing.T, c *cluster) {
	const name = "api.example.com"
	t.Setenv("ENDPOINT", name+":6443")
	c.foreign(t, "kubeadm.sh", "cp1", "w1")
	c.on(t, "w1", `nft "table ip balancer { chain out { type nat hook output priority -150; ip daddr $1 tcp dport 6443 dnat to $2; }; }"
sed "/ $3\$/s/^[^ ]*/$1/" /etc/hosts >/run/hosts && cat /run/hosts >/etc/hosts
cat >/etc/kubernetes/manifests/balancer.yaml <<END
apiVersion: v1
kind: Pod
metadata: {name: balancer, namespace: kube-system}
spec: {hostNetwork: true, containers: [{name: c, image: "$4", command: [/pause], args: ["$1:6443", "$2:6443"]}]}
END
systemctl restart kubelet`, c.unusedAddress(t), c.address(t, "cp1"), name, pauseImage())
	c.byHand(t, "-n", "kube-system", "rollout", "restart", "daemonset/kube-proxy")
	c.byHand(t, "-n", "kube-system", "rollout", "status", "daemonset/kube-proxy", "--timeout=50s")
	c.runAdopt(t).want(t, 0).says(t, "set loadBalancer.kind: local")
	c.adopt(t)
	c.joins(t, "cp2", spec.RoleControlPlane)
	c.plan(t).want(t, 3).says(t, "would not get a copy of the load balancer pod on w1")

	c.edit(t, func(f *spec.Cluster) { f.Spec.LoadBalancer.Kind = spec.LocalBalancer })
	c.converge(t)
	c.voters(t, "cp1", "cp2")
	c.on(t, "w1", `nft delete table ip balancer; conntrack -F 2>/dev/null`)
	c.on(t, "cp1", `nft "table ip closed { chain in { type filter hook input priority 0; ip saddr $1 tcp dport 6443 reject with tcp reset; }; }"`,
		c.address(t, "w1"))
	c.byHand(t, "expose", "deployment/web", "--name=afterwards", "--port=80")
	c.awaitScript(t, "w1 learns of a new Service through cp2", "w1", `nft list table ip kube-proxy | grep default/afterwards`)
	c.byHand(t, "rollout", "restart", "deployment/web")
	c.byHand(t, "rollout", "status", "deployment/web", "--timeout=180s")
}

// testAdoptKeepalived has Keepalived and HAProxy on the control plane node. A new node gets neither, so the first one must stay.
func testAdoptKeepalived(t *testing.T, c *cluster) {
	vip := c.unusedAddress(t)
	balance := func(host string) {
		c.on(t, host, `printf 'listen api\n bind :8443\n timeout connect 2s\n timeout client 1h\n timeout server 1h\n server own %s:6443\n' "$2" \
	>/etc/haproxy/haproxy.cfg
printf 'vrrp_instance api {\n interface host0\n virtual_router_id 51\n virtual_ipaddress {\n  %s\n }\n}\n' "$1" >/etc/keepalived/keepalived.conf
systemctl start haproxy keepalived`, vip, c.address(t, host))
	}
	balance("cp1")
	c.awaitScript(t, "cp1 holds the virtual IP", "cp1", `ip -o addr | grep -F " $1/"`, vip)
	endpoint := net.JoinHostPort(vip, "8443")
	t.Setenv("ENDPOINT", endpoint)
	c.foreign(t, "kubeadm.sh", "cp1")
	c.on(t, "cp1", `sed -i "s,server: .*,server: https://$1," /etc/kubernetes/kubelet.conf; systemctl restart kubelet`, endpoint) // as before 1.33
	c.awaitScript(t, "the kubelet connects", "cp1", `ss -Htnp "dst $1" | grep kubelet`, endpoint)
	c.adopt(t)
	run(t, c.dir, "status", "-f", c.File).want(t, 0)

	c.joins(t, "cp2", spec.RoleControlPlane)
	c.converge(t)
	run(t, c.dir, "status", "-f", c.File).says(t, "only cp1 can hold the virtual IP of the endpoint "+endpoint)
	c.record(t, "one holder of the virtual IP")
	c.leaves(t, "cp1")
	c.plan(t).want(t, 3).says(t, "only cp1 can hold the virtual IP")
	balance("cp2")
	c.plan(t).want(t, 2)

	t.Log("a roll stops at a host whose Keepalived does not start at boot")
	c.joins(t, "cp1", spec.RoleControlPlane)
	c.networked(t, "cp1", "cp2")
	c.on(t, "cp2", persistRoutes+"; systemctl -q disable keepalived; systemctl -q enable haproxy")
	reboot := []string{"cp2", "--reboot", "always", "--accept-outage"}
	c.roll(t, append(reboot, "--boot-timeout", "1m")...).want(t, 1).says(t, "a keepalived process")
	c.on(t, "cp2", "systemctl start keepalived")
	c.roll(t, reboot...).want(t, 0)
}

// testAdoptDebianRuntime upgrades a cluster whose nodes have Debian's packages of containerd, runc and the CNI plugins,
// with containerd's root directory moved.
func testAdoptDebianRuntime(t *testing.T, c *cluster) {
	for _, h := range []string{"cp1", "w1"} {
		c.debian(t, h, "runc", "containerd", "containernetworking-plugins")
		c.on(t, h, debianSettings, pauseImage())
		// The old database stays behind. A cgroup driver other than the kubelet's works only with cgroup v1.
		c.on(t, h, `sed -i '1a root = "/var/lib/containerd/moved"' /etc/containerd/config.toml
[ -e /sys/fs/cgroup/cgroup.controllers ] || sed -i /SystemdCgroup/d /etc/containerd/config.toml
systemctl restart containerd`)
	}
	c.adopted(t, "", "cp1", "w1")
	const runtime = `systemctl show -p MainPID containerd; dpkg --verify runc containernetworking-plugins; sha256sum /usr/bin/containerd`
	before := c.on(t, "w1", runtime+`; cp /usr/bin/kubelet /root`)
	c.version(t, upgradeTo)
	c.apply(t, "--accept-outage").want(t, 0)
	c.nothingToDo(t)
	nodes := c.byHand(t, "get", "nodes", "-o", "jsonpath={range .items[*].status.nodeInfo}{.kubeletVersion} {.containerRuntimeVersion};{end}")
	if strings.Count(nodes, upgradeTo+" containerd://1.6.") != 2 {
		t.Errorf("the nodes run %s", nodes)
	}
	if after := c.on(t, "w1", runtime); after != before {
		t.Errorf("the runtime was %s, and is %s", before, after)
	}
	c.byHand(t, "rollout", "restart", "deployment/web")
	c.byHand(t, "rollout", "status", "deployment/web", "--timeout=180s")

	t.Log("a package update brings back the old kubelet")
	c.on(t, "w1", `mv /root/kubelet /usr/bin/kubelet; systemctl restart kubelet`)
	eventually(t, "the plan reports it", func() error {
		if r := c.plan(t); !strings.Contains(r.out, upgradeFrom+" to "+upgradeTo) {
			return fmt.Errorf("%s\n%s", r, r.out)
		}
		return nil
	})
}
