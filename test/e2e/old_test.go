//go:build lab

package e2e

import (
	"crypto/tls"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

// withDocker returns a lab whose hosts have Debian's Docker and containerd.
func withDocker(controlPlanes, workers int) *fixture {
	return hosts(controlPlanes, workers, "--packages", "docker.io").isolated("old")
}

// oldKubeadm has kubeadm create a cluster on cp1 and w1.
func (c *cluster) oldKubeadm(t *testing.T, version string) {
	t.Helper()
	kubernetes = version // until the scenario ends
	c.only(t, "cp1", "w1")
	c.foreign(t, "old.sh", "cp1", "w1")
	c.admin(t)
}

// prebuiltDNS names the one CoreDNS that needs no compiling.
func (c *cluster) prebuiltDNS(t *testing.T) {
	c.edit(t, func(f *spec.Cluster) {
		if f.Spec.Artifacts.Versions == nil {
			f.Spec.Artifacts.Versions = map[string]string{}
		}
		f.Spec.Artifacts.Versions["coredns"] = "1.8.4"
	})
}

// restoresInPlace goes back to a snapshot.
func (c *cluster) restoresInPlace(t *testing.T, host string) {
	t.Helper()
	c.kubectlOn(t, host, "create", "configmap", "earlier")
	snapshot := strings.TrimSpace(run(t, c.dir, "etcd", "snapshot", "save").want(t, 0).out)
	c.kubectlOn(t, host, "create", "configmap", "later")
	run(t, c.dir, "etcd", "restore", snapshot, "--yes").want(t, 0)
	if list := c.kubectlOn(t, host, "get", "configmaps", "-o", "name"); strings.Contains(list, "later") || !strings.Contains(list, "earlier") {
		t.Errorf("%s does not have the snapshot's data:\n%s", host, list)
	}
}

// likeItsSibling compares a new control plane node with the one that kubeadm made.
func (c *cluster) likeItsSibling(t *testing.T, host string) {
	t.Helper()
	describe := func(h string) string {
		return c.on(t, h, `cd /etc/kubernetes; export KUBECONFIG=admin.conf
kubectl get node "$1" --show-labels | grep -o 'node-role[^,]*'
kubectl get node "$1" -o 'jsonpath={.spec.taints[*].key}{"\n"}'
grep -h ' image: ' manifests/*.yaml
sed -n 's/.*client-certificate-data: //p' admin.conf | base64 -d | openssl x509 -noout -subject`, h)
	}
	if old, added := describe("cp1"), describe(host); old != added {
		t.Errorf("%s differs from cp1:\n%s", host, difference(old, added))
	}
}

// testOldKubeadm takes a 1.17 cluster from one control plane node to three, replaces a dead one, and goes back to one.
func testOldKubeadm(t *testing.T, c *cluster) {
	c.requestsFirst(t)
	c.oldKubeadm(t, "v1.17.5")
	c.adoptInto(t)
	c.nothingToDo(t)
	workload := c.workloadOf(t, "cp1", "w1")
	c.version(t, "v1.18.8")
	c.plan(t).want(t, 3).says(t, "manual-upgrade.md")
	c.version(t, kubernetes)

	c.prebuiltDNS(t)
	c.growsBehindBuiltin(t)
	c.joins(t, "cp3", spec.RoleControlPlane)
	c.plan(t).want(t, 2).says(t, "add as etcd voter") // etcd 3.4.3 never promotes the learner of a single member
	noLostWrite(t, c.apply(t, "--accept-outage", "--probe", "--output", "json").want(t, 0).probeReport(t))
	c.nothingToDo(t)
	c.voters(t, "cp1", "cp2", "cp3")
	c.podsWork(t, "cp2", "cp1", "cp3", "w1")
	c.likeItsSibling(t, "cp2")
	c.replacesFirstAndShrinks(t)
	c.workloadUnchanged(t, "cp2", "w1", workload)
}

func (c *cluster) replacesFirstAndShrinks(t *testing.T) {
	c.power(t, "cp1", false)
	c.leaves(t, "cp1")
	c.joins(t, "cp4", spec.RoleControlPlane)
	c.apply(t).want(t, 1).says(t, "cp1") // it is remembered until it has been cleaned
	c.voters(t, "cp2", "cp3", "cp4")
	c.podsWork(t, "cp2", "cp3", "cp4", "w1")

	c.power(t, "cp1", true)
	c.leaves(t, "cp3")
	c.leaves(t, "cp4")
	c.probed(t)
	c.voters(t, "cp2")
	c.restoresInPlace(t, "cp2")
	c.nothingToDo(t)
	c.podsWork(t, "cp2", "w1")
}

// testOldUnits renews the expired certificates of hand-written units with Kubernetes 1.17 and etcd 3.3, and goes from three control
// plane nodes to one.
func testOldUnits(t *testing.T, c *cluster) {
	kubernetes = "v1.17.5"
	t.Setenv("ETCD_VERSION", "3.3.10")
	c.foreign(t, "binary.sh")
	c.foreign(t, "oldhost.sh", c.of("")...)
	c.findsDropIn(t, "cp1", "kube-scheduler")
	c.adoptInto(t)
	c.nothingToDo(t)
	cas := []tls.Certificate{c.authority(t, "cp1", "/etc/kubernetes/cert/ca", ".pem", "-key.pem")}
	for _, h := range c.of("") {
		c.expire(t, h, cas, "/etc/kubernetes")
	}
	c.powerCut(t)
	c.awaitScript(t, "etcd has started", "cp1", "pidof etcd")
	c.adoptInto(t, "expired certificates")
	c.converge(t)
	// This kubelet backs off for up to 20 seconds if it has started before the API servers, and is not ready meanwhile.
	c.on(t, "cp1", handKubectl, "wait", "--for=condition=Ready", "--timeout=60s", "node/w1")
	run(t, c.dir, "status").want(t, 0).says(t, "3 of 3 API servers respond")
	c.findsDeletedUnit(t, "cp1", "kube-scheduler")
	run(t, c.dir, "etcd", "snapshot", "save").want(t, 0)
	c.usesHandmade(t, "cp1")
	c.shrinksHandmade(t, "k8s.gcr.io/pause:3.1")
}

// testOldInPlace upgrades the nodes that kubeadm made, as far as Docker allows.
func testOldInPlace(t *testing.T, c *cluster) {
	c.oldKubeadm(t, neglected)
	c.adoptInto(t)
	c.recordLayout(t, "old kubeadm")
	c.prebuiltDNS(t)
	c.aimsAt(t, "v1.25.3")
	c.apply(t, "--accept-outage").want(t, 3).says(t, "Docker", "cp1", "w1")
	c.runsVersion(t, "cp1", "v1.23.6")
	c.podsWork(t, "cp1", "w1")
	c.restoresInPlace(t, "cp1")
	c.plan(t).want(t, 3).says(t, "Docker") // the file still asks for 1.25
	c.version(t, "v1.23.6")
	c.converge(t) // stores the edited file, and needs no outage
}
