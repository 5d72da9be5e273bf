//go:build lab

package e2e

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/testenv"
)

// testAdoptEtcd adopts a kubeadm cluster with an unmanaged external etcd. A control plane node joins and leaves, and nothing on the etcd
// host may change.
func testAdoptEtcd(t *testing.T, c *cluster) {
	c.on(t, "etcd1", `systemctl stop ssh.service ssh.socket 2>/dev/null; ! ss -Hltn | grep -q ':22 '`) // quorate must not need SSH there
	t.Setenv("ETCD", "etcd1")
	t.Setenv("LATER", "cp3")
	c.adopted(t, "api.example.com:6443", "cp1", "cp3", "w1")
	quorate := func(args ...string) result { return run(t, c.dir, append(args, "-f", "cluster.yaml")...) }
	quorate("status").want(t, 0).says(t, "matches the file", "losing etcd1 stops etcd")
	quorate("etcd", "status").want(t, 0).says(t, "etcd1")
	c.on(t, "etcd1", `touch /root/since && pidof etcd >/root/pid`)
	config := c.byHand(t, "-n", "kube-system", "get", "cm", "kubeadm-config", "-o", "yaml")

	t.Log("a control plane joins by hand, and leaves")
	c.joinsByHand(t, "cp3")
	c.on(t, "cp3", `kubeadm reset -f 2>&1`)
	c.byHand(t, "delete", "node", "cp3")

	t.Log("a control plane joins")
	c.on(t, "cp2", `echo "$1 api.example.com" >>/etc/hosts`, c.address(t, "cp1")) // in place of the owner's DNS
	c.joins(t, "cp2", spec.RoleControlPlane)
	c.converge(t)
	c.networked(t, "cp1", "cp2", "w1")
	if got, want := c.on(t, "cp2", `grep -o 'etcd-servers=.*' /etc/kubernetes/manifests/kube-apiserver.yaml; ls /etc/kubernetes/manifests`),
		"etcd-servers=https://"+c.address(t, "etcd1")+":2379"; !strings.HasPrefix(got, want+"\n") || strings.Contains(got, "etcd.yaml") {
		t.Errorf("cp2 has %s", got)
	}
	c.on(t, "cp2", `kubectl --kubeconfig=/etc/kubernetes/admin.conf --server="https://$1:6443" create configmap there`, c.address(t, "cp2"))
	c.byHand(t, "get", "configmap", "there")
	if now := c.byHand(t, "-n", "kube-system", "get", "cm", "kubeadm-config", "-o", "yaml"); now != config {
		t.Errorf("kubeadm's configuration was changed:\n%s", difference(config, now))
	}

	t.Log("who asks for a change of etcd is told whose it is")
	file := testenv.ReadFile(t, c.File)
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Hosts[len(f.Spec.Hosts)-1].Roles = []string{spec.RoleControlPlane, spec.RoleEtcd}
	})
	c.plan(t).want(t, 2).says(t, "cp2 would become a member of an unmanaged etcd cluster")
	testenv.WriteFile(t, c.File, file, 0o644)
	quorate("reset", "etcd1", "--yes").want(t, 3).says(t, "which quorate does not manage")
	quorate("etcd", "snapshot", "save").want(t, 3).says(t, "--to FILE")
	quorate("etcd", "snapshot", "save", "--to", "here.db").want(t, 0)

	t.Log("and leaves")
	c.leaves(t, "cp2")
	c.converge(t)
	c.hasNone(t, "cp2", `ls -d /etc/kubernetes/* /var/lib/kubelet/* 2>/dev/null || true
grep -rl 'PRIVATE KEY' /etc/kubernetes /var/lib/quorate 2>/dev/null || true`)
	if changed := c.on(t, "etcd1", `find / -xdev -newercm /root/since -type f ! -path '/var/l*' ! -path '/data/*' ! -path '/root/pid' 2>/dev/null
[ "$(pidof etcd)" = "$(cat /root/pid)" ] || echo etcd restarted`); changed != "" {
		t.Errorf("etcd's host was changed: %s", changed)
	}

	t.Log("the machine comes back as the load balancer of another endpoint")
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.ControlPlaneEndpoint, f.Spec.FormerEndpoints = "api.prod.example.com:8443", []string{"api.example.com:6443"}
		f.Spec.LoadBalancer = spec.LoadBalancer{Kind: spec.HAProxyBalancer, VIP: &spec.VIP{Address: c.vip() + "/24"}}
		f.Spec.Hosts = append(f.Spec.Hosts, spec.Host{Name: "cp2", Address: c.address(t, "cp2"), Roles: []string{spec.RoleLoadBalancer}})
	})
	c.converge(t)
	if at := c.holder(t); at != "cp2" {
		t.Errorf("%s holds the virtual address", at)
	}
	if got := c.on(t, "w1", `grep server: /etc/kubernetes/kubelet.conf; getent hosts api.prod.example.com`); !strings.Contains(got,
		"https://api.prod.example.com:8443\n"+c.vip()) {
		t.Errorf("w1 uses %s", got)
	}
	c.byHand(t, "--server=https://api.prod.example.com:8443", "rollout", "restart", "deployment/web")
	c.byHand(t, "rollout", "status", "deployment/web", "--timeout=120s")
	quorate("doctor", "lb", "--host", "cp2").want(t, 0)

	t.Log("etcd is down")
	c.on(t, "etcd1", `systemctl stop etcd`)
	c.plan(t).want(t, 3).says(t, "etcd1: its etcd does not respond and is not managed by quorate")
	c.on(t, "etcd1", `systemctl start etcd`)
	c.settles(t)
}
