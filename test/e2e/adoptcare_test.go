//go:build lab

package e2e

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

// testAdoptCare maintains an adopted cluster like one that quorate created: it sets flags, restores an etcd snapshot, and finally resets
// all hosts.
func testAdoptCare(t *testing.T, c *cluster) {
	t.Log("flags")
	c.flags(t)

	t.Log("back to a snapshot")
	etc := c.etc(t, "cp1", "w1")
	snap := strings.TrimSpace(run(t, c.dir, "etcd", "snapshot", "save", "-f", "cluster.yaml").want(t, 0).out)
	c.byHand(t, "create", "configmap", "later", "--from-literal=a=b")
	run(t, c.dir, "etcd", "restore", snap, "--yes", "-f", "cluster.yaml").want(t, 0).says(t, "etcd is back on cp1")
	c.nothingToDo(t)
	if list := c.byHand(t, "get", "configmaps", "-o", "name"); strings.Contains(list, "later") {
		t.Errorf("what came after the snapshot is still there:\n%s", list)
	}
	c.byHand(t, "rollout", "status", "deployment/web", "--timeout=60s")
	for host, changed := range etc() {
		if len(changed) > 0 {
			t.Errorf("%s: %v were changed in /etc", host, changed)
		}
	}
	c.removed(t, "/etc/kubernetes/pki", "/var/lib/etcd", "cp1", "w1")
}

// testAdoptOld adopts three manually joined control plane nodes with an older kubeadm configuration and custom paths for keys and data.
// It recovers etcd from a loss of quorum, and then changes the endpoint while the old one keeps working.
func testAdoptOld(t *testing.T, c *cluster) {
	t.Setenv("OLD", "yes")
	t.Setenv("LATER", "cp3")
	c.adopted(t, "api.example.com:6443", "cp1", "cp2", "cp3", "w1")
	t.Log("a control plane joins by hand")
	c.joinsByHand(t, "cp3")
	c.networked(t, "cp1", "cp2", "cp3", "w1")
	c.adopt(t)
	etc := c.etc(t, "cp1")

	t.Log("two of three control planes are lost")
	c.byHand(t, "create", "configmap", "kept", "--from-literal=a=b")
	c.power(t, "cp2", false)
	c.power(t, "cp3", false)
	c.recover(t, "--yes").want(t, 0).says(t, "etcd is back on cp1")
	c.byHand(t, "get", "configmap", "kept")
	c.power(t, "cp1", false)
	c.power(t, "cp1", true)
	c.awaitScript(t, "the survivor serves again", "cp1", `kubectl --kubeconfig=/etc/kubernetes/admin.conf get configmap kept`)
	c.on(t, "cp1", `nft list table inet quorate_etcd | grep -F "$1"`, c.address(t, "cp2"))
	c.power(t, "cp2", true)
	c.power(t, "cp3", true)
	c.apply(t).want(t, 0).says(t, "move old etcd data aside").tookEffect(t)
	c.nothingToDo(t)
	c.noFence(t, "cp1")
	run(t, c.dir, "etcd", "members", "-f", "cluster.yaml").want(t, 0).says(t, "cp1", "cp2", "cp3")
	if changed := etc()["cp1"]; len(changed) > 0 {
		t.Errorf("cp1: %v were changed in /etc", changed)
	}

	t.Log("another endpoint")
	c.otherEndpoint(t)
	c.removed(t, "/etc/k8s/pki", "/data/etcd", "cp1", "cp2", "cp3", "w1")
	if still := c.holders(t); len(still) > 0 {
		t.Errorf("%v still hold the virtual address", still)
	}
}

// joinsByHand joins a host as a control plane node with the command that quorate prints.
func (c *cluster) joinsByHand(t *testing.T, host string) {
	t.Helper()
	r := run(t, c.dir, "token", "create", "--control-plane", "-f", "cluster.yaml").want(t, 0).
		says(t, "copy /etc/kubernetes/extra from cp1 first", "spec.adopted.hosts")
	c.copyFirst(t, host, r.err)
	c.join(t, host, r.out)
	c.on(t, host, `kubectl --kubeconfig=/etc/kubernetes/admin.conf --server="https://$1:6443" get node "$2"`, c.address(t, host), host)
}

// flags sets two control plane flags and removes one.
func (c *cluster) flags(t *testing.T) {
	t.Helper()
	c.on(t, "cp1", `cp -r /etc/kubernetes/manifests /root/manifests`)
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Components = map[string]spec.Component{
			"kube-apiserver":          {ExtraArgs: map[string]spec.Values{"event-ttl": {}, "max-requests-inflight": {"500"}}},
			"kube-controller-manager": {ExtraArgs: map[string]spec.Values{"terminated-pod-gc-threshold": {"100"}}},
		}
	})
	c.plan(t).want(t, 2).says(t, "restart kube-apiserver", "OUTAGE")
	c.apply(t, "--accept-outage").want(t, 0)
	c.nothingToDo(t)
	changed := strings.Fields(c.on(t, "cp1", `diff -r /root/manifests /etc/kubernetes/manifests | grep '^[<>O]' | sed 's/^[<>] *- //' | sort`))
	if want := []string{"--event-ttl=2h", "--max-requests-inflight=500", "--terminated-pod-gc-threshold=100"}; !slices.Equal(changed, want) {
		t.Errorf("%q changed in the manifests, want %q", changed, want)
	}
	config := c.byHand(t, "-n", "kube-system", "get", "cm", "kubeadm-config", "-o", "yaml")
	if strings.Contains(config, "event-ttl") || !strings.Contains(config, "max-requests-inflight") || !strings.Contains(config, "k8s.example.com") {
		t.Errorf("kubeadm's configuration:\n%s", config)
	}
}

// otherEndpoint moves the cluster to a new endpoint behind quorate-lb, with the old one as a former endpoint.
func (c *cluster) otherEndpoint(t *testing.T) {
	t.Helper()
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.ControlPlaneEndpoint, f.Spec.LoadBalancer = "api.prod.example.com:8443",
			spec.LoadBalancer{Kind: spec.BuiltinBalancer, VIP: &spec.VIP{Address: c.vip() + "/24"}}
	})
	c.plan(t).want(t, 3).says(t, "list it in formerEndpoints")
	c.edit(t, func(f *spec.Cluster) { f.Spec.FormerEndpoints = []string{"api.example.com:6443"} })
	c.plan(t).want(t, 2).says(t, "start quorate-lb", "point the kubelet to the endpoint")
	c.converge(t)
	if got := c.on(t, "w1", `grep server: /etc/kubernetes/kubelet.conf`); !strings.HasSuffix(got, "https://api.prod.example.com:8443") {
		t.Errorf("w1 uses %s", got)
	}
	for _, server := range []string{"https://api.example.com:6443", "https://api.prod.example.com:8443"} { // both must work
		c.byHand(t, "--server="+server, "get", "nodes")
	}

	t.Log("the virtual address moves")
	from := c.holder(t)
	ask := func() {
		c.on(t, "w1", `curl -sS -m 5 --cacert /etc/k8s/pki/ca.crt "https://$1:8443/readyz" | grep -x ok`, c.vip())
	}
	ask()
	c.on(t, from, `systemctl stop quorate-lb`)
	eventually(t, "another control plane holds it", func() error { return c.heldElsewhere(t, from) })
	ask()
	c.converge(t)

	t.Log("and that another port")
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.ControlPlaneEndpoint = "kube.prod.example.com:9443"
		f.Spec.FormerEndpoints = append(f.Spec.FormerEndpoints, "api.prod.example.com:8443")
	})
	c.converge(t)
	for _, server := range []string{"https://kube.prod.example.com:9443", "https://api.prod.example.com:8443"} {
		c.byHand(t, "--server="+server, "get", "nodes")
	}
	run(t, c.dir, "status", "-f", "cluster.yaml").want(t, 0).says(t, "former endpoint api.prod.example.com:8443")
	c.edit(t, func(f *spec.Cluster) { f.Spec.FormerEndpoints = nil })
	c.converge(t)
	if open := c.on(t, "w1", `ss -Hltn | grep -c ':8443 ' || true`); open != "0" {
		t.Error("the port of an endpoint that is none any more is still open")
	}
}

// removed resets the cluster, first its worker and then all hosts, and checks what is left and what was backed up.
func (c *cluster) removed(t *testing.T, keys, data string, hosts ...string) {
	t.Helper()
	t.Log("reset")
	run(t, c.dir, "reset", "-f", "cluster.yaml").want(t, 3).says(t, "Not set up by quorate: "+strings.Join(hosts, ", "), "no answer")
	run(t, c.dir, "reset", "w1", "--yes", "-f", "cluster.yaml").want(t, 0).says(t, "w1: left in place: the container runtime")
	run(t, c.dir, "reset", "--yes", "-f", "cluster.yaml").want(t, 0).says(t, "cp1: left in place: the container runtime", "10-bridge.conflist")
	for _, h := range hosts {
		c.hasNone(t, h, resetLeftovers)
		c.on(t, h, `test -f /etc/kubernetes/extra/README && test -f /etc/cni/net.d/10-bridge.conflist &&
systemctl is-active -q containerd pod-routes`)
	}
	c.on(t, "cp1", `cd /var/lib/quorate/kept && ls ./*"$1"/ca.key ./*/etc/kubernetes/admin.conf ./*"$2"/member/snap/db`, keys, data)
}

// resetLeftovers is like foundLeftovers, but allows the keys that a reset backs up.
var resetLeftovers = strings.NewReplacer(" /var/lib/quorate 2>", " 2>", "8443", "8443|9443").Replace(foundLeftovers)
