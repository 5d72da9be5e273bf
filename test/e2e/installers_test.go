//go:build lab

package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
)

// installer has the fixtures for the life of a cluster with the layout of KubeKey or Kubespray.
type installer struct{ adopted, grown *fixture }

var kubekey, kubespray = installedBy("kubekey.sh"), installedBy("kubespray.sh")

func installedBy(script string) (i installer) {
	i.adopted = hosts(4, 2).on(upgradeFrom).then(func(t *testing.T, c *cluster) { c.adoptInstalled(t, script) })
	i.grown = i.adopted.then(testInstallerGrow)
	return i
}

// adoptInstalled has a script create a cluster on cp1 and w1, and adopts that with no flags but those for SSH.
func (c *cluster) adoptInstalled(t *testing.T, script string) {
	t.Helper()
	c.only(t, "cp1", "w1")
	c.foreign(t, script, "cp1", "w1")
	r := c.runAdopt(t).want(t, 0)
	c.useFile(t, "cluster.yaml", r.out)
	c.nothingToDo(t)
	c.recordLayout(t, strings.TrimSuffix(script, ".sh"))
}

// podsWork checks from a pod on each node that DNS, a Service, the API and the other nodes' pods can be reached.
func (c *cluster) podsWork(t *testing.T, controlPlane string, others ...string) {
	t.Helper()
	c.foreign(t, "check.sh", slices.Concat([]string{controlPlane, controlPlane}, others)...)
}

// kubectlOn runs a control plane node's own kubectl.
func (c *cluster) kubectlOn(t *testing.T, host string, args ...string) string {
	t.Helper()
	return c.on(t, host, `kubectl --kubeconfig=/etc/kubernetes/admin.conf --cache-dir=/run/e2e/cache "$@"`, args...)
}

// inStep checks that etcd and every list of its members name exactly these control plane nodes.
func (c *cluster) inStep(t *testing.T, want ...string) {
	t.Helper()
	lists := map[string]string{
		"kubeadm's configuration": c.kubectlOn(t, want[0], "-n", "kube-system", "get", "cm", "kubeadm-config", "-o", "jsonpath={.data.*}"),
	}
	for _, h := range want {
		lists[h+": etcd's members"] = c.on(t, h, `set -a; . /etc/etcd.env; /usr/local/bin/etcdctl member list | grep 'started.*false$'`)
		lists[h+": etcd.env"] = c.on(t, h, `grep ^ETCD_INITIAL_CLUSTER= /etc/etcd.env`)
		lists[h+": the API server"] = c.on(t, h, `tr '\0' '\n' </proc/$(pidof -s kube-apiserver)/cmdline | grep ^--etcd-servers=`)
	}
	for where, text := range lists {
		for _, h := range []string{"cp1", "cp2", "cp3", "cp4"} {
			if named := strings.Contains(text, c.address(t, h)+":23"); named != slices.Contains(want, h) {
				t.Errorf("%s: names %s: %t, but the members are %v:\n%s", where, h, named, want, text)
			}
		}
	}
}

// apiStartedOnce checks that the API server's current pod is still running its first container.
func (c *cluster) apiStartedOnce(t *testing.T, hosts ...string) {
	t.Helper()
	for _, h := range hosts {
		if logs := c.on(t, h, `ls "$(ls -dt /var/log/pods/kube-system_kube-apiserver-* | head -n 1)/kube-apiserver"`); logs != "0.log" {
			t.Errorf("the API server on %s started more than once with its new manifest: %q", h, logs)
		}
	}
}

// workloadOf identifies the workload's containers on a node: it changes when one restarts.
func (c *cluster) workloadOf(t *testing.T, through, node string) string {
	t.Helper()
	ids := c.kubectlOn(t, through, "get", "pods", "-l", "app=web", "--field-selector=spec.nodeName="+node, "-o",
		"jsonpath={.items[*].status.containerStatuses[*].containerID}")
	if ids == "" {
		t.Fatalf("%s runs no workload", node)
	}
	return ids
}

// workloadUnchanged fails the test if the workload on a node has restarted since workloadOf returned before.
func (c *cluster) workloadUnchanged(t *testing.T, through, node, before string) {
	t.Helper()
	if after := c.workloadOf(t, through, node); after != before {
		t.Errorf("the workload on %s restarted: %s, was %s", node, after, before)
	}
}

// testInstallerGrow makes a single control plane node highly available by adding hosts to the file, and nothing else.
func testInstallerGrow(t *testing.T, c *cluster) {
	before := c.workloadOf(t, "cp1", "w1")
	c.joins(t, "cp2", spec.RoleControlPlane)
	c.joins(t, "cp3", spec.RoleControlPlane)
	c.joins(t, "w2", spec.RoleWorker)
	c.probed(t)
	c.inStep(t, "cp1", "cp2", "cp3")
	c.podsWork(t, "cp2", "cp1", "cp3", "w1", "w2")
	run(t, c.dir, "status", "-f", c.File).want(t, 0).says(t, "tolerates the loss of any one host")
	c.workloadUnchanged(t, "cp2", "w1", before)
}

// testInstallerRestore goes back to a snapshot, and rebuilds the other members from it.
func testInstallerRestore(t *testing.T, c *cluster) {
	c.kubectlOn(t, "cp1", "create", "configmap", "earlier")
	snapshot := strings.TrimSpace(run(t, c.dir, "etcd", "snapshot", "save", "-f", c.File).want(t, 0).out)
	c.kubectlOn(t, "cp1", "create", "configmap", "later")
	run(t, c.dir, "etcd", "restore", snapshot, "--yes", "-f", c.File).want(t, 0)
	c.converge(t)
	c.inStep(t, "cp1", "cp2", "cp3")
	for _, h := range []string{"cp1", "cp2", "cp3"} {
		if list := c.kubectlOn(t, h, "get", "configmaps", "-o", "name"); strings.Contains(list, "later") || !strings.Contains(list, "earlier") {
			t.Errorf("%s does not have the snapshot's data:\n%s", h, list)
		}
	}
	c.podsWork(t, "cp2", "cp1", "cp3", "w1", "w2")
}

// testInstallerCare defragments etcd, installs the timer and runs a drill.
func testInstallerCare(t *testing.T, c *cluster) {
	run(t, c.dir, "etcd", "defrag", "-f", c.File).want(t, 0)
	c.edit(t, func(f *spec.Cluster) { f.Spec.Keep = &spec.Keep{} })
	c.apply(t).want(t, 0).says(t, "risk: safe")
	c.nothingToDo(t)
	eventually(t, "the timer saves a snapshot", func() error {
		c.rounds(t, "cp1", "cp2", "cp3")
		if r := run(t, c.dir, "etcd", "snapshot", "list", "-f", c.File); !strings.Contains(r.out, "keep-") {
			return fmt.Errorf("%s\n%s", r, r.out)
		}
		return nil
	})
	for _, h := range []string{"cp1", "cp2", "cp3"} {
		c.on(t, h, `/opt/quorate/quorate keep && ! grep '^quorate_host_missing.* 1$' /run/quorate-keep/quorate.prom`)
	}
	c.drilled(t, "kill-etcd")
	c.podsWork(t, "cp2", "cp1", "cp3", "w1", "w2")
}

// leaveFrozenProcess does what an interrupted runc can do on a host with cgroup v1.
const leaveFrozenProcess = `[ -d /sys/fs/cgroup/freezer ] || exit 0
group=/sys/fs/cgroup/freezer/kubepods.slice/interrupted
mkdir -p $group
systemd-run -q sh -c "echo 0 >$group/cgroup.procs; echo FROZEN >$group/freezer.state; sleep 1000"
until grep -q FROZEN $group/freezer.state; do sleep 0.1; done`

// testInstallerReplace loses the first control plane node, replaces it, and shrinks to a node that the installer never saw.
func testInstallerReplace(t *testing.T, c *cluster) {
	before := c.workloadOf(t, "cp2", "w1")
	c.power(t, "cp1", false)
	c.podsWork(t, "cp2", "cp3", "w1", "w2")
	c.leaves(t, "cp1")
	c.joins(t, "cp4", spec.RoleControlPlane)
	c.apply(t).want(t, 1).says(t, "cp1") // it is remembered until it has been cleaned
	c.inStep(t, "cp2", "cp3", "cp4")
	c.apiStartedOnce(t, "cp2", "cp3")
	c.podsWork(t, "cp2", "cp3", "cp4", "w1", "w2")

	c.power(t, "cp1", true)
	c.on(t, "cp3", leaveFrozenProcess)
	c.leaves(t, "cp3")
	c.leaves(t, "cp4")
	c.converge(t)
	c.inStep(t, "cp2")
	c.hasNone(t, "cp3", `cat /sys/fs/cgroup/freezer/kubepods.slice/interrupted/cgroup.procs 2>/dev/null; true`)
	for _, h := range []string{"cp1", "cp3", "cp4"} {
		c.hasNone(t, h, `ls -d /etc/etcd.env /etc/ssl/etcd/ssl /var/lib/etcd/member 2>/dev/null; pidof etcd; grep -rls 'PRIVATE KEY' \
	/var/lib/quorate/kept | grep ca-key; true`)
	}
	c.podsWork(t, "cp2", "w1", "w2")
	c.workloadUnchanged(t, "cp2", "w1", before)
}

// testAdoptFigures times the adoption of a cluster with Kubespray's layout.
func testAdoptFigures(t *testing.T, c *cluster) {
	c.foreign(t, "kubespray.sh", c.of("")...)
	r := c.runAdopt(t).want(t, 0)
	c.measured(t, "adopting five hosts", r.took, 10*time.Second)
	c.useFile(t, "cluster.yaml", r.out)
	c.nothingToDo(t)
}

// testInstallerFigures times the growth from one control plane node to three, and the replacement of the first after it has failed.
func testInstallerFigures(t *testing.T, c *cluster) {
	before, begun := c.workloadOf(t, "cp1", "w1"), time.Now()
	c.joins(t, "cp2", spec.RoleControlPlane)
	c.joins(t, "cp3", spec.RoleControlPlane)
	c.probed(t)
	c.measured(t, "growing to three", time.Since(begun), 150*time.Second)

	c.power(t, "cp1", false)
	c.podsWork(t, "cp2", "cp3", "w1")
	c.leaves(t, "cp1")
	c.joins(t, "cp4", spec.RoleControlPlane)
	r := c.apply(t, "--probe", "--output", "json").want(t, 1) // cp1 has not been cleaned up
	c.measured(t, "replacing a failed node", r.took, 90*time.Second)
	noLostWrite(t, r.probeReport(t))
	c.inStep(t, "cp2", "cp3", "cp4")
	c.apiStartedOnce(t, "cp2", "cp3")
	c.workloadUnchanged(t, "cp2", "w1", before)
}

// testInstallerUpgrade upgrades Kubernetes by one minor version, and leaves etcd at its own.
func testInstallerUpgrade(t *testing.T, c *cluster) {
	etcd := c.on(t, "cp1", `pidof etcd`)
	c.version(t, upgradeTo)
	c.apply(t, "--accept-outage").want(t, 0)
	c.nothingToDo(t)
	kubelets := c.kubectlOn(t, "cp1", "get", "nodes", "-o", "jsonpath={.items[*].status.nodeInfo.kubeletVersion}")
	if kubelets != upgradeTo+" "+upgradeTo || !strings.Contains(c.kubectlOn(t, "cp1", "version"), "Server Version: "+upgradeTo) {
		t.Errorf("the cluster is not at %s; its kubelets are %s", upgradeTo, kubelets)
	}
	if now := c.on(t, "cp1", `pidof etcd`); now != etcd {
		t.Error("etcd restarted, although the file names no version for it")
	}
	c.podsWork(t, "cp1", "w1")
}

// testInstallerDedicated has etcd on its own hosts and HAProxy on the worker. It grows both tiers, renews and upgrades etcd
// while apply is killed once, and then loses the first host of each tier.
func testInstallerDedicated(t *testing.T, c *cluster) {
	t.Setenv("ETCD_HOSTS", "etcd1")
	t.Setenv("HAPROXY", "yes")
	c.adoptInstalled(t, "kubekey.sh")
	before := c.workloadOf(t, "cp1", "w1")
	c.joins(t, "cp2", spec.RoleControlPlane)
	c.joins(t, "etcd2", spec.RoleEtcd)
	c.joins(t, "etcd3", spec.RoleEtcd)
	c.begin(t).killedAfter(t, "add-learner")
	c.probed(t)
	c.podsWork(t, "cp2", "cp1", "w1")

	stem, etcd := "/etc/ssl/etcd/ssl/ca", release.Newest("etcd", "3.5")
	ca := c.authority(t, "etcd1", stem, ".pem", "-key.pem")
	soon := func(cert *x509.Certificate) {
		cert.NotBefore, cert.NotAfter = time.Now().AddDate(-1, 0, 0), time.Now().AddDate(0, 0, 5)
	}
	c.redate(t, "etcd2", []tls.Certificate{ca}, soon, "/etc/ssl/etcd/ssl")
	c.edit(t, func(f *spec.Cluster) { f.Spec.Artifacts.Versions["etcd"] = etcd })
	c.plan(t).want(t, 2).says(t, "member-etcd2.pem: expires in")
	c.probed(t)
	for _, h := range []string{"etcd1", "etcd2", "etcd3"} {
		c.on(t, h, `/proc/$(pidof etcd)/exe --version | grep -F "$1"`, etcd)
		c.on(t, h, `openssl s_client -connect "$1:2379" </dev/null 2>/dev/null | openssl x509 -noout -checkend 8640000`, c.address(t, h))
	}

	c.power(t, "etcd1", false)
	c.power(t, "cp1", false)
	c.podsWork(t, "cp2", "w1")
	c.workloadUnchanged(t, "cp2", "w1", before)
}
