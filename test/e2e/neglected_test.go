//go:build lab

package e2e

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
)

const neglected = "v1.21.2"

// oldStops are the patch releases that are quickest to get.
var oldStops = strings.Fields("v1.22.4 v1.23.6 v1.24.3 v1.25.3 v1.26.15 v1.27.16 v1.28.15 v1.29.4 v1.30.3 v1.31.4 v1.32.3 v1.33.4")

// withDownloads is for the whole upgrade. conda-forge has no 1.26 to 1.28, and not every module proxy serves their libraries.
var withDownloads = withDocker(4, 2).needing(requirement{"a confirmed source of Kubernetes 1.26 to 1.28 (QUORATE_E2E_DOWNLOADS=1)",
	os.Getenv("QUORATE_E2E_DOWNLOADS") != "", "neglected-prebuilt"})

// onMasters is a workload that would have no node from 1.24 on.
const onMasters = `apiVersion: apps/v1
kind: Deployment
metadata: {name: dashboard}
spec:
  selector: {matchLabels: {app: dashboard}}
  template:
    metadata: {labels: {app: dashboard}}
    spec:
      nodeSelector: {node-role.kubernetes.io/master: ""}
      tolerations: [{key: node-role.kubernetes.io/master, operator: Exists}]
      containers: [{name: c, image: "k8s.gcr.io/pause:3.4.1"}]
`

// onOldRegistry prints the names of the images in kube-system that are from kubeadm's default registry before 1.25.
const onOldRegistry = `images=$(kubectl --kubeconfig=/etc/kubernetes/admin.conf -n kube-system get pods \
	-o 'jsonpath={.items[*].spec.containers[*].image}') || exit
printf '%s\n' $images | sed -n 's,^k8s.gcr.io/\([^:]*\).*,\1,p' | sort -u`

// testNeglected takes a single kubeadm 1.21 control plane node on Docker, with expired certificates and the programs of CentOS 7, to
// three nodes at a current version.
func testNeglected(t *testing.T, c *cluster) {
	c.neglectedTo(t, upgradeTo)
	c.hasNone(t, "cp2", onOldRegistry)
}

// testNeglectedPrebuilt ends before the first version that conda-forge lacks. etcd's image moves only with its next version.
func testNeglectedPrebuilt(t *testing.T, c *cluster) {
	c.neglectedTo(t, "v1.25.3")
	c.awaitOutput(t, "only etcd's image has its old name", "etcd", "cp2", onOldRegistry)
}

func (c *cluster) neglectedTo(t *testing.T, version string) {
	if !c.timed { // six hosts that import images on a few cores would starve etcd until it holds an election
		c.requestsFirst(t)
	}
	c.neglect(t)
	begun := time.Now()
	c.rescue(t)
	c.outgrow(t)
	c.retireOldHosts(t)
	c.aimsAt(t, version)
	fetching := run(t, c.dir, "artifacts", "build", "--from", neglected).want(t, 0).took
	c.upgradeUntilBlocked(t)
	c.finishUpgrade(t, version)
	c.measured(t, "from adoption to "+version, time.Since(begun)-fetching, time.Hour)
}

func (c *cluster) neglect(t *testing.T) {
	c.oldKubeadm(t, neglected)
	c.pipe(t, "cp1", onMasters, `kubectl --kubeconfig=/etc/kubernetes/admin.conf apply -f -`)
	c.foreign(t, "oldhost.sh", "cp1", "w1")
	cas := c.authorities(t)
	for _, h := range c.of("") {
		c.expire(t, h, cas, "/etc/kubernetes", "/var/lib/kubelet/pki")
	}
	c.powerCut(t)
}

func (c *cluster) rescue(t *testing.T) {
	c.adoptInto(t, "expired certificates")
	c.converge(t)
	c.podsWork(t, "cp1", "w1")
	// Names resolve once one CoreDNS pod is ready, and status reports the other until it is.
	c.kubectlOn(t, "cp1", "-n", "kube-system", "wait", "--for=condition=Ready", "pod", "-l", "k8s-app=kube-dns", "--timeout=60s")
	run(t, c.dir, "status").want(t, 0).says(t, "matches the file")
	t.Log(run(t, c.dir, "doctor", "upgrade").says(t, "Docker", "w1", "dashboard", "cgroup v1").out)

	b := c.startBucket(t)
	c.backUpWithHistory(t, b)
	c.converge(t)
	b.awaitHistory(t, b.hasBackup(t))
	run(t, c.dir, b.command("verify", "prod")...).want(t, 0)
	c.restoresInPlace(t, "cp1")
	c.nothingToDo(t)
}

func (c *cluster) outgrow(t *testing.T) {
	c.prebuiltDNS(t)
	c.growsBehindBuiltin(t)
	c.joins(t, "cp3", spec.RoleControlPlane)
	c.joins(t, "w2", spec.RoleWorker)
	c.probe(t)
	c.voters(t, "cp1", "cp2", "cp3")
	c.podsWork(t, "cp2", "cp1", "cp3", "w1", "w2")
	c.likeItsSibling(t, "cp2")
}

func (c *cluster) retireOldHosts(t *testing.T) {
	c.spares = []string{"cp1", "w1"}
	c.on(t, "w1", `docker run -d --name bystander k8s.gcr.io/pause:3.4.1`)
	c.joins(t, "cp4", spec.RoleControlPlane)
	c.leaves(t, "cp1")
	c.leaves(t, "w1")
	c.planned(t, func() { c.converge(t) })
	c.voters(t, c.controlPlanes()...)
	c.on(t, "w1", `docker top bystander`)
	for _, h := range c.spares {
		c.hasNone(t, h, `docker ps -aq -f name=k8s_; pidof kubelet etcd; cat /var/log/oldhost.log; ls /etc/kubernetes/pki/ca.key; true`)
		c.power(t, h, false)
	}
	c.podsWork(t, "cp2", "cp3", "cp4", "w2")
}

func (c *cluster) aimsAt(t *testing.T, version string) {
	c.edit(t, func(f *spec.Cluster) { f.Spec.Kubernetes.Version, f.Spec.Upgrade.Through = version, oldStops })
}

func (c *cluster) upgradeUntilBlocked(t *testing.T) {
	clients := c.startClients(t)
	c.begin(t).killedAfter(t, "run-kube-apiserver")
	c.apply(t).want(t, 3).tookEffect(t).says(t, "dashboard", "1.24")
	report, _ := clients.stop(t)

	// etcd is upgraded under 1.22, which does not retry a read that is in flight when the leader hands over.
	duringHandover := func(e string) bool {
		return strings.Contains(e, " read: ") && strings.Contains(e, "etcdserver: leader changed")
	}
	if slices.ContainsFunc(report.Errors, duringHandover) {
		report.Failures--
	}
	c.uninterrupted(t, report)

	c.runsVersion(t, "cp2", "v1.23.6")
	c.podsWork(t, "cp2", "cp3", "cp4", "w2")
}

func (c *cluster) finishUpgrade(t *testing.T, version string) {
	fixed := strings.NewReplacer("/master:", "/control-plane:",
		"Exists}", "Exists}, {key: node-role.kubernetes.io/control-plane, operator: Exists}").Replace(onMasters)
	c.pipe(t, "cp2", fixed, `kubectl --kubeconfig=/etc/kubernetes/admin.conf apply -f -`)
	c.kubectlOn(t, "cp2", "rollout", "status", "deployment/dashboard")
	c.planned(t, func() { c.converge(t) })
	c.runsVersion(t, "cp2", version)
	c.voters(t, c.controlPlanes()...)
	c.podsWork(t, "cp2", "cp3", "cp4", "w2")
	c.kubectlOn(t, "cp3", "rollout", "status", "deployment/dashboard")
	c.kubectlOn(t, "cp4", "get", "configmap", "earlier")
	c.hasNone(t, "cp2", `nodes=$(kubectl --kubeconfig=/etc/kubernetes/admin.conf get nodes -o yaml) || exit
echo "$nodes" | grep node-role.kubernetes.io/master; true`)
	c.on(t, "cp2", `kubeadm upgrade node phase kubelet-config --dry-run`) // reads both of its ConfigMaps
}

// runsVersion checks the version of every kubelet, control plane component and kube-proxy.
func (c *cluster) runsVersion(t *testing.T, through, version string) {
	t.Helper()
	c.awaitOutput(t, "everything runs "+version, version, through, `kubectl --kubeconfig=/etc/kubernetes/admin.conf -n kube-system get nodes,pods \
	-o 'jsonpath={..kubeletVersion} {.items[*].spec.containers[*].image}' | tr ' ' '\n' | sed -n 's,.*/kube-.*:,,; /^v/p' | sort -u`)
}
