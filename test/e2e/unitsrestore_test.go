//go:build lab

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/lists"
)

// etcdClient reads etcd's URL from a ConfigMap, as a network plugin may. Its arguments are etcd's address and an image.
const etcdClient = `{apiVersion: v1, kind: ConfigMap, metadata: {name: plugin}, data: {endpoints: "https://%s:2379"}}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: plugin}
spec:
  selector: {matchLabels: {app: plugin}}
  template:
    metadata: {labels: {app: plugin}}
    spec:
      containers:
        - name: agent
          image: "%s"
          env: [{name: ETCD_ENDPOINTS, valueFrom: {configMapKeyRef: {name: plugin, key: endpoints}}}]
`

// testUnitsRestore loses the only control plane node of a cluster of hand-written units, twice. The first restore is from a
// snapshot onto a machine with another name and address, and is killed twice. The second is from a bucket onto a reinstalled
// machine with the name of the adopted host.
func testUnitsRestore(t *testing.T, c *cluster) {
	versions, err := artifact.Resolve(kubernetes, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("ETCD_VERSION", versions.Etcd)
	c.foreign(t, "binary.sh", "cp1", "w1")
	c.adoptInto(t)
	image := c.on(t, "w1", `/opt/k8s/bin/ctr -n k8s.io images ls -q | grep /pause: | head -n 1`)
	c.on(t, "cp1", handKubectl, "create", "deployment", "web", "--image="+image)
	c.on(t, "cp1", handKubectl, "create", "secret", "generic", "precious", "--from-literal=word=quorum")
	c.runs(t, "cp1", "web", 1, "w1")
	admin, pods := c.on(t, "cp1", "cat /root/.kube/config"), c.on(t, "w1", "pidof pause")
	c.pipe(t, "cp1", fmt.Sprintf(etcdClient, c.address(t, "cp1"), image), handKubectl+" apply -f -")
	c.runs(t, "cp1", "plugin", 1, "w1")
	c.saveWithKeys(t, "backup.db")
	restore := []string{"etcd", "restore", "backup.db", "--yes", "-f", c.File}

	c.joins(t, "cp2", spec.RoleControlPlane)
	c.leaves(t, "cp1")
	run(t, c.dir, restore...).want(t, 3).says(t, "w1 still reaches an API server")
	c.power(t, "cp1", false)
	c.beginTo(t, restore[:3]...).killedAfter(t, "restore-keys")
	c.apply(t).want(t, 3).says(t, "quorate etcd restore")
	c.beginTo(t, restore[:3]...).killedAfter(t, "swap-data")
	c.apply(t).want(t, 1).says(t, "run the same restore command again")
	restored := run(t, c.dir, restore...).want(t, 0)
	t.Log(restored.out)
	if strings.Contains(restored.out+restored.err, "reaches etcd only at") {
		t.Error("the restore warns of a workload that it has updated")
	}
	c.unitsRestored(t, "cp2", admin, pods)

	b := c.startBucket(t)
	c.backUpTo(t, b)
	c.apply(t).want(t, 0)
	b.hasBackup(t)
	c.power(t, "cp2", false)
	c.reinstall(t, "cp1")
	c.joins(t, "cp1", spec.RoleControlPlane)
	c.leaves(t, "cp2")
	t.Log(run(t, c.dir, b.command("restore", "prod", "--yes", "-f", c.File)...).want(t, 0).
		says(t, "quorate installs these at the same paths: etcd").out)
	c.unitsRestored(t, "cp1", admin, pods)
}

// unitsRestored checks that a control plane node serves the old data, and that w1 reports to it and has kept its pods.
func (c *cluster) unitsRestored(t *testing.T, node, admin, pods string) {
	t.Helper()
	c.nothingToDo(t)
	c.pipe(t, node, admin, "mkdir -p /root/.kube; cat >/root/.kube/config")
	if got := c.on(t, node, handKubectl, "get", "secret", "precious", "-o", "go-template={{base64decode .data.word}}"); got != "quorum" {
		t.Errorf("the Secret reads %q", got)
	}
	c.on(t, node, `systemctl is-enabled kube-etcd kube-apiserver kube-controller-manager kube-scheduler kube-nginx &&
grep -q precious /data/k8s/kube-apiserver/audit.log && /opt/k8s/bin/kubectl logs deployment/web`)
	now := time.Now().UTC().Format(time.RFC3339)
	eventually(t, "w1 renews its lease", func() error {
		if at := c.on(t, node, handKubectl, "-n", "kube-node-lease", "get", "lease", "w1", "-o", "jsonpath={.spec.renewTime}"); at < now {
			return fmt.Errorf("it was last renewed at %s", at)
		}
		return nil
	})
	eventually(t, "the plugin's pod has the new member", func() error {
		_, err := c.try(t.Context(), "w1", "grep -qszxF ETCD_ENDPOINTS=https://"+c.address(t, node)+":2379 /proc/[0-9]*/environ")
		return err
	})
	c.on(t, node, handKubectl, "create", "deployment", "after-"+node, "--image="+c.on(t, node, handKubectl, "get", "deployment", "web", "-o",
		"jsonpath={..image}"))
	c.runs(t, node, "after-"+node, 1, "w1")
	if after := strings.Fields(c.on(t, "w1", "pidof pause")); len(lists.Without(strings.Fields(pods), after)) > 0 {
		t.Errorf("the pods on w1 had the processes %s, and now have %s", pods, after)
	}
}
