//go:build lab

package e2e

import (
	"net"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/engine"
)

// The upgrade is between consecutive minor versions that are quick to fetch.
const (
	upgradeFrom = "v1.33.4"
	upgradeTo   = "v1.34.3"
)

// testUpgrade upgrades by one minor version under traffic. The apply is killed once the API servers have mixed versions,
// and the next one resumes. Clients notice nothing, and the pods of a drained worker move.
func testUpgrade(t *testing.T, c *cluster) {
	c.unshareable = kubernetes != upgradeTo
	c.hasVersion(t, upgradeFrom)
	moved := c.movable(t, "w2", "w1")
	c.notReadyToUpgrade(t)
	c.planned(t, func() {
		c.beginUpgrade(t)
		run(t, c.dir, "etcd", "snapshot", "list", "-f", c.File).want(t, 0).says(t, ".db")
		rest := c.applySteps(t)
		rest.oneHostAtATime(t, "run-kube-apiserver", "run-kube-apiserver")
		rest.oneHostAtATime(t, "drain", "settle")
		rest.inOrder(t, "drain w2", "run-kubelet w2")
		// A kubelet must not be newer than a running API server. The last API server does not have to be ready yet.
		rest.startInOrder(t, "run-kube-apiserver", "run-kubelet")
	})
	moved()
	c.hasVersion(t, upgradeTo)
	c.oneEtcd(t, c.controlPlanes()...)

	// It is too late to roll back.
	c.version(t, upgradeFrom)
	c.plan(t).want(t, 3).says(t, "does not roll back")
	c.version(t, upgradeTo)
	if c.isKubeadm(t) {
		c.servicesWork(t)
		if left := c.kubectl(t, "cp1", "-n", "kube-system", "get", "pods,configmaps", "-o", "yaml"); strings.Contains(left, upgradeFrom) {
			t.Errorf("%s is still named in kube-system", upgradeFrom)
		}
	}
}

// testRollback rolls back an upgrade that was killed after the first API server.
func testRollback(t *testing.T, c *cluster) {
	c.beginUpgrade(t)
	c.version(t, upgradeFrom)
	c.converge(t)
	c.hasVersion(t, upgradeFrom)
}

// testUpgradeSingleNode upgrades a single control plane node with an apply that is killed and resumed. The worker waits for the
// operator's check.
func testUpgradeSingleNode(t *testing.T, c *cluster) {
	const check = `--check=echo "$QUORATE_NODE" >>checked`
	c.beginUpgrade(t, "--accept-outage", "--check=false")
	c.apply(t, "--accept-outage").want(t, 3).says(t, "cp1 has not passed the --check")
	c.apply(t, "--accept-outage", "--check=false", "--check-timeout=1s").want(t, 1).says(t, "the check did not pass for cp1")
	c.apply(t, "--accept-outage", check, "--pause-after-first").want(t, 3).says(t, "paused after cp1")
	c.apply(t, "--accept-outage", check).want(t, 0)
	if got := sh(t, c.dir, "cat checked"); !strings.HasPrefix(got, "cp1\nw1") {
		t.Errorf("the check ran for %q", got)
	}
	c.nothingToDo(t)
	c.hasVersion(t, upgradeTo)
	c.servicesWork(t)
}

// testUpgradeNotReady upgrades an adopted cluster in which w1's network plugin breaks when its kubelet restarts. Neither that apply nor
// the next goes on to w2 until w1 is repaired.
func testUpgradeNotReady(t *testing.T, c *cluster) {
	c.foreign(t, "kubekey.sh", "cp1", "w1", "w2")
	c.adopt(t)
	c.on(t, "w1", `mkdir -p /run/systemd/system/kubelet.service.d
printf '[Service]\nExecStopPost=/bin/cp /etc/hostname /etc/cni/net.d/00-bad.conflist\n' >/run/systemd/system/kubelet.service.d/e2e.conf
systemctl daemon-reload`)
	c.version(t, upgradeTo)
	for range 2 {
		apply := c.begin(t, "--accept-outage")
		if !apply.until(func(ev engine.Event) bool {
			return ev.Kind == engine.Waiting && ev.Step != nil && ev.Step.Host == "w1" && strings.Contains(ev.Text, "not Ready")
		}) {
			t.Fatalf("apply did not wait for w1: exit %d\n%s%s", apply.end(), timeline(apply.seen), apply.err.String())
		}
		apply.kill()
		apply.end()
		nodes := c.kubectlOn(t, "cp1", "get", "nodes", "w1", "w2", "-o",
			"jsonpath={range .items[*]}{.status.nodeInfo.kubeletVersion} cordoned={.spec.unschedulable};{end}")
		if want := upgradeTo + " cordoned=true;" + upgradeFrom + " cordoned=;"; nodes != want {
			t.Fatalf("w1 and w2 are %q, want %q", nodes, want)
		}
	}
	c.on(t, "w1", `rm /run/systemd/system/kubelet.service.d/e2e.conf /etc/cni/net.d/00-bad.conflist; systemctl daemon-reload`)
	c.apply(t, "--accept-outage").want(t, 0)
	c.nothingToDo(t)
	c.podsWork(t, "cp1", "w1", "w2")
}

// beginUpgrade kills an apply once one API server has the new version.
func (c *cluster) beginUpgrade(t *testing.T, flags ...string) {
	t.Helper()
	c.version(t, upgradeTo)
	c.begin(t, flags...).killedAfter(t, "run-kube-apiserver")
}

// killedAfter kills an apply once steps of these kinds are done, one after the other.
func (r *running) killedAfter(t *testing.T, kinds ...string) {
	t.Helper()
	for _, kind := range kinds {
		if !r.until(func(ev engine.Event) bool {
			return ev.Kind == engine.StepDone && ev.Step != nil && ev.Step.Kind == kind
		}) {
			t.Fatalf("no step %s was done: exit %d\n%s%s", kind, r.end(), timeline(r.seen), r.err.String())
		}
	}
	r.kill()
	r.end()
}

const inTheWay = `
apiVersion: v1
kind: Pod
metadata: {name: in-the-way}
spec: {nodeName: w1, terminationGracePeriodSeconds: 0, containers: [{name: c, image: ` + testImage + `, imagePullPolicy: Never}]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: in-the-way}
webhooks:
- {name: gone.example.com, admissionReviewVersions: [v1], sideEffects: None, clientConfig: {service: {namespace: gone, name: gone}}}
`

// notReadyToUpgrade checks that doctor and apply each report all obstacles to an upgrade at once.
func (c *cluster) notReadyToUpgrade(t *testing.T) {
	t.Helper()
	c.create(t, "cp1", inTheWay)
	says := []string{"after a drain: default/in-the-way", "gone.example.com fails closed"}
	r := run(t, c.dir, "doctor", "upgrade", "-f", c.File, "--to", upgradeTo).want(t, 1).says(t, says...)
	if t.Log(r.out); strings.Contains(r.out, "could not") {
		t.Error("not all checks were made")
	}
	c.version(t, upgradeTo)
	c.apply(t).want(t, 3).says(t, says...)
	c.plan(t, "--ignore-upgrade-checks", "drains,webhooks").want(t, 2).says(t, says...)
	c.kubectl(t, "cp1", "delete", "pod,validatingwebhookconfiguration", "in-the-way")
}

// version sets the Kubernetes version in the cluster file.
func (c *cluster) version(t *testing.T, to string) {
	t.Helper()
	c.edit(t, func(f *spec.Cluster) { f.Spec.Kubernetes.Version = to })
}

// hasVersion checks that every API server and kubelet reports this version.
func (c *cluster) hasVersion(t *testing.T, version string) {
	t.Helper()
	nodes := append(c.controlPlanes(), c.workers()...)
	c.nodesReady(t, "cp1", nodes...)
	kubelets := c.kubectl(t, "cp1", "get", "nodes", "-o", "jsonpath={.items[*].status.nodeInfo.kubeletVersion}")
	if want := strings.TrimSpace(strings.Repeat(version+" ", len(nodes))); kubelets != want {
		t.Errorf("kubelets are %s, not %s", kubelets, version)
	}
	for _, h := range c.controlPlanes() {
		is := c.on(t, h, `curl -sS --noproxy '*' --cacert /etc/kubernetes/pki/ca.crt --cert /etc/kubernetes/pki/apiserver-kubelet-client.crt \
	--key /etc/kubernetes/pki/apiserver-kubelet-client.key "https://$1/version"`, net.JoinHostPort(c.address(t, h), "6443"))
		if !strings.Contains(is, `"gitVersion": "`+version+`"`) {
			t.Errorf("the API server of %s is not %s: %s", h, version, is)
		}
	}
}

// servicesWork checks that each node reaches a Service after kubeadm's kube-proxy has restarted on top of its predecessor's rules.
func (c *cluster) servicesWork(t *testing.T) {
	t.Helper()
	c.awaitKubectl(t, "kube-proxy is rolled out", "cp1", "-n", "kube-system", "rollout", "status", "daemonset/kube-proxy", "--timeout=50s")
	time.Sleep(2 * time.Second) // for its first sync
	for _, h := range c.of("") {
		c.on(t, h, `curl -ksS -m 5 --retry 3 https://10.96.0.1/livez`)
	}
}
