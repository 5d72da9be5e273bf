//go:build lab

package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/testenv"
)

// The life of a cluster that kubeadm made on cp1 and w1. cp4 is a spare.
var (
	kubeadmMade = hosts(4, 1).on(upgradeFrom).then(func(t *testing.T, c *cluster) {
		c.only(t, "cp1", "w1")
		c.foreign(t, "kubeadm.sh", "cp1", "w1")
	})
	kubeadmAdopted = kubeadmMade.then(func(t *testing.T, c *cluster) { c.adopt(t) })
	kubeadmGrown   = kubeadmAdopted.then(testAdoptGrowToThree)
	// A later step that runs alone skips the upgrade.
	kubeadmUpgraded = kubeadmGrown.on(upgradeTo)
)

// testAdoptGrowToThree makes the cluster highly available in one apply.
func testAdoptGrowToThree(t *testing.T, c *cluster) {
	c.growsTo(t, "cp1", "cp2", "cp3")
	c.spares = []string{"cp4"}
	c.shared = c.inventory.Spec.ControlPlaneEndpoint // the adopted certificate lacks the loopback address
	for _, h := range c.of("") {
		c.on(t, h, persistRoutes)
	}
	run(t, c.dir, "status", "-f", c.File).want(t, 0).says(t, "tolerates the loss of any one host")

	c.byHand(t, "-n", "kube-system", "rollout", "status", "daemonset/kube-proxy", "--timeout=120s")
	c.recordLayout(t, "kubeadm grown")
}

// testPlanPage draws the plan in which one control plane node becomes three, which hack/pictures.sh puts into the README.
func testPlanPage(t *testing.T, c *cluster) {
	c.growsBehindBuiltin(t)
	c.joins(t, "cp3", spec.RoleControlPlane)
	c.edit(t, func(f *spec.Cluster) { f.Metadata.Name = "prod" })
	page := filepath.Join(t.ArtifactDir(), "plan.html")

	run(t, c.dir, "plan", "-f", c.File, "--html", page).want(t, 2)

	now, afterwards, _ := strings.Cut(file(t, page), "<h2>Afterwards</h2>")
	testenv.Contains(t, now, "Plan for prod", "losing it causes an outage")
	testenv.Contains(t, afterwards, "if cp3 is lost", "tolerates the loss of any one host")
}

// testAdoptUpgrade upgrades adopted and added nodes by one minor version, under reads and writes.
func testAdoptUpgrade(t *testing.T, c *cluster) {
	c.version(t, upgradeTo)
	c.probed(t)
	c.runsVersion(t, "cp1", upgradeTo)
	c.cordonedAre(t, "")
	c.byHand(t, "rollout", "status", "deployment/web", "--timeout=120s")
}

// testAdoptRollFirst reboots the node that kubeadm made, under reads and writes.
func testAdoptRollFirst(t *testing.T, c *cluster) {
	c.planned(t, func() { c.rollReboots(t, []string{"cp1"}) })
	c.cordonedAre(t, "")
	c.nothingToDo(t)
}

// testAdoptRollRefusals checks that a roll does not begin if it would lose writes or pods.
func testAdoptRollRefusals(t *testing.T, c *cluster) {
	t.Log("etcd's next start would remove the other members")
	c.on(t, "cp1", `set -e; systemctl stop kubelet; cd /etc/kubernetes/manifests; cp -p etcd.yaml /root
sed -i 's/^\( *- \)etcd$/&\n\1--force-new-cluster/' etcd.yaml`)
	c.roll(t, "cp1", "--reboot", "always", "--accept-outage").want(t, 3).says(t, "--force-new-cluster", "manifests/etcd.yaml")
	c.plan(t).want(t, 3).says(t, "--force-new-cluster") // it would start the kubelet
	c.record(t, "adopted force-new-cluster")
	c.on(t, "cp1", `mv /root/etcd.yaml /etc/kubernetes/manifests && systemctl start kubelet`)
	c.settles(t)

	t.Log("Pod Security would reject the replacement of an evicted pod")
	c.byHand(t, "create", "namespace", "shop")
	c.on(t, "cp1", `set -e; export KUBECONFIG=/etc/kubernetes/admin.conf
kubectl -n shop create deployment cart --replicas=0 --image="$(kubectl -n kube-system get deployment coredns -o jsonpath='{..image}')"
kubectl -n shop patch deployment cart -p '{"spec": {"replicas": 1, "template": {"spec": {"nodeName": "cp2"}}}}'
kubectl -n shop wait deployment cart --for=jsonpath={.status.replicas}=1
kubectl label namespace shop pod-security.kubernetes.io/enforce=restricted`)
	c.roll(t, "cp2", "--reboot", "always").want(t, 3).says(t, "would not be replaced", "violates PodSecurity")
	c.record(t, "adopted pod security")
	c.byHand(t, "delete", "namespace", "shop")
	c.cordonedAre(t, "")
}

// testAdoptRestoreInPlace goes back to a snapshot, and rebuilds the other members from it.
func testAdoptRestoreInPlace(t *testing.T, c *cluster) {
	c.restoresInPlace(t, "cp1")
	c.converge(t)
	c.voters(t, "cp1", "cp2", "cp3")
	c.kubectlOn(t, "cp3", "--server=https://"+c.address(t, "cp3")+":6443", "get", "configmap", "earlier")
	c.replacesPods(t, "cp1")
}

// testAdoptReplaceFirst replaces the node that kubeadm made after it has died, and cleans it up when it returns.
func testAdoptReplaceFirst(t *testing.T, c *cluster) {
	c.byHand(t, "create", "configmap", "survivor")
	c.power(t, "cp1", false)
	c.awaitKubectl(t, "the others serve", "w1", "get", "configmap", "survivor")

	c.leaves(t, "cp1")
	c.joins(t, "cp4", spec.RoleControlPlane)
	c.apply(t).want(t, 1).says(t, "cp1") // it is tracked until its cleanup is verified
	c.voters(t, "cp2", "cp3", "cp4")
	c.networked(t, "cp2", "cp3", "cp4", "w1")
	c.replacesPods(t, "cp4")

	c.power(t, "cp1", true)
	c.converge(t)
	c.hasNone(t, "cp1", foundLeftovers)
	c.kubectlOn(t, "cp4", "get", "configmap", "survivor")
}

// replacesPods checks that the controller manager, the scheduler and the worker's kubelet all act.
func (c *cluster) replacesPods(t *testing.T, through string) {
	t.Helper()
	c.kubectlOn(t, through, "rollout", "restart", "deployment/web")
	c.kubectlOn(t, through, "rollout", "status", "deployment/web", "--timeout=180s")
}
