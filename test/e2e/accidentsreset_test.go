//go:build lab

package e2e

import "testing"

// ownKubelet fails unless the running kubelet is the one that the host was adopted with.
const ownKubelet = `grep -qzx /usr/bin/kubelet /proc/$(pidof kubelet)/cmdline && [ ! -e /etc/systemd/system/kubelet.service ]`

var resetAccidents = []accident{
	{name: "kubeadm reset on a worker", only: "adopted", cause: by("w1", `kubeadm reset -f 2>&1`),
		check: "node-files", says: "as after kubeadm reset", afterwards: by("w1", ownKubelet)},
	{name: "a worker's kubeconfig and CA are deleted", only: "adopted", cause: by("w1", `cd /etc/kubernetes; rm -r kubelet.conf pki`),
		check: "node-files", says: "kubelet.conf"},
	{name: "the kubelet's state is deleted", only: "adopted", cause: by("w1", `cd /var/lib/kubelet; rm -r pki *.yaml *.env`),
		check: "node-files", says: "config.yaml"},
}

// testResetControlPlane needs an adopted kubeadm cluster whose only control plane node is cp1.
func testResetControlPlane(t *testing.T, c *cluster) {
	c.byHand(t, "label", "node", "cp1", "example.com/rack=7")
	run(t, c.dir, "etcd", "snapshot", "save", "--to", "reset.db", "--with-keys", "-f", c.File).want(t, 0)
	c.on(t, "cp1", `kubeadm reset -f 2>&1`)
	c.diagnosed(t, "node-files", "etcd's data, the cluster's keys")
	run(t, c.dir, "etcd", "restore", "./reset.db", "--yes", "-f", c.File).want(t, 0)
	c.diagnosed(t, "", "")
	c.nothingToDo(t)
	c.on(t, "cp1", ownKubelet)
	if c.byHand(t, "get", "nodes", "-l", "example.com/rack=7", "-o", "name") == "" {
		t.Error("cp1 has lost its label")
	}
}

// testResetOneOfThree runs kubeadm reset on one of three adopted control plane nodes, and follows doctor's advice.
func testResetOneOfThree(t *testing.T, c *cluster) {
	c.adopted(t, "api.example.com:6443", "cp1", "cp2", "cp3")
	others := func() string {
		const processes = `pidof etcd kube-apiserver kubelet`
		return c.on(t, "cp1", processes) + " " + c.on(t, "cp2", processes)
	}
	before := others()
	c.byHand(t, "label", "node", "cp3", "example.com/rack=7")
	c.on(t, "cp3", `kubeadm reset -f 2>&1`)
	c.follow(t, c.diagnosed(t, "node-files", "as after kubeadm reset"))
	c.diagnosed(t, "", "")
	c.nothingToDo(t)
	c.on(t, "cp3", ownKubelet)
	c.on(t, "cp3", `set -ex; cd /etc/kubernetes; grep -e --event-ttl=2h manifests/kube-apiserver.yaml
curl -sf http://127.0.0.1:2381/metrics | grep -x 'etcd_server_is_learner 0'
kubectl --kubeconfig=admin.conf --server="https://$1:6443" wait --for=condition=Ready node -l example.com/rack=7`, c.address(t, "cp3"))
	if after := others(); after != before {
		t.Errorf("the processes on cp1 and cp2 were %s and are %s", before, after)
	}
}
