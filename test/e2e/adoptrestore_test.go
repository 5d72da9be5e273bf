//go:build lab

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
)

// encryptByHand edits the API server's manifest as kubernetes.io describes, so kubeadm's configuration does not know of it.
const encryptByHand = `mkdir -p /etc/kubernetes/enc /var/log/k8s-audit
cat >/etc/kubernetes/enc/enc.yaml <<END
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources: [{resources: [secrets], providers: [{aescbc: {keys: [{name: key1, secret: $(head -c 32 /dev/urandom | base64)}]}}, {identity: {}}]}]
END
printf 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Metadata, resources: [{resources: [secrets]}]}]\n' >/etc/kubernetes/extra/audit.yaml
old=$(pidof kube-apiserver)
sed -e '/^    - kube-apiserver$/a\    - --encryption-provider-config=/enc/enc.yaml\n    - --audit-policy-file=/etc/kubernetes/extra/audit.yaml\n    - --audit-log-path=/var/log/k8s-audit/log' \
	-e '/^    volumeMounts:$/a\    - {name: enc, mountPath: /enc, readOnly: true}\n    - {name: audit, mountPath: /var/log/k8s-audit}' \
	-e '/^  volumes:$/a\  - {name: enc, hostPath: {path: /etc/kubernetes/enc}}\n  - {name: audit, hostPath: {path: /var/log/k8s-audit, type: Directory}}' \
	/etc/kubernetes/manifests/kube-apiserver.yaml >/root/manifest
mv /root/manifest /etc/kubernetes/manifests/kube-apiserver.yaml
sleep 2; kill -9 $old || true`

// encryptsByHand makes that edit on cp1, and stores an encrypted Secret.
func (c *cluster) encryptsByHand(t *testing.T) {
	t.Helper()
	c.on(t, "cp1", encryptByHand)
	c.awaitScript(t, "the API server encrypts a Secret", "cp1",
		`test -e /var/log/k8s-audit/log && kubectl --kubeconfig=/etc/kubernetes/admin.conf \
	create secret generic precious --from-literal=word=quorum`)
}

// testAdoptEdited joins a control plane node to one whose manifest was edited. The new API server must decrypt the Secret.
func testAdoptEdited(t *testing.T, c *cluster) {
	c.encryptsByHand(t)
	c.settles(t) // the restarted API server accepts requests before it is ready
	c.on(t, "cp2", `mkdir /var/log/k8s-audit`)
	testAdoptGrow(t, c)
	c.nothingToDo(t)
	if got := c.on(t, "cp2", `kubectl --kubeconfig=/etc/kubernetes/admin.conf --server="https://$1:6443" get secret precious \
	-o 'go-template={{base64decode .data.word}}'`, c.address(t, "cp2")); got != "quorum" {
		t.Errorf("the Secret reads %q", got)
	}
	c.on(t, "cp2", `grep -q precious /var/log/k8s-audit/log`)
	if r := run(t, c.dir, "token", "create", "--control-plane", "-f", c.File).want(t, 0); strings.Count(r.err, "has settings") != 1 ||
		!strings.Contains(r.err, "kube-apiserver.yaml has settings") {
		t.Errorf("want a warning for the edited manifest only:\n%s", r.err)
	}
}

// keysAlone writes an archive with only the keys, as earlier releases did.
const keysAlone = `mkdir keys && tar -C keys -xf "$0" && tar -C keys -cf "$1" etc`

// testAdoptRestore loses the only control plane node of a kubeadm cluster without an endpoint, twice. The first restore is onto a
// machine with another name and address, the second onto that machine after it was reinstalled.
func testAdoptRestore(t *testing.T, c *cluster) {
	c.encryptsByHand(t)
	before := c.containersOn(t, "w1")
	c.saveWithKeys(t, "first.db")
	c.loseControlPlane(t)

	t.Log("an archive with the keys alone cannot decrypt the Secret")
	sh(t, c.dir, keysAlone, "first.db.keys.tar", "old.tar")
	run(t, c.dir, "etcd", "restore", "first.db", "--keys", "old.tar", "--yes", "-f", c.File).want(t, 3).
		says(t, "nothing was changed", "the backup has no encryption configuration")
	c.on(t, "cp2", `! ls -d /etc/quorate /etc/kubernetes`)

	restored := func(snapshot string) {
		t.Log(run(t, c.dir, "etcd", "restore", snapshot, "--yes", "-f", c.File).want(t, 0).out)
		c.nothingToDo(t)
		c.networked(t, "cp2", "w1")
		if got := c.kubectlOn(t, "cp2", "get", "secret", "precious", "-o", "go-template={{base64decode .data.word}}"); got != "quorum" {
			t.Errorf("the Secret reads %q", got)
		}
		c.on(t, "cp2", `grep -q precious /var/log/k8s-audit/log`)
		c.survived(t, "cp2", "w1", before)
	}
	restored("first.db")
	server := "https://" + c.address(t, "cp2") + ":6443"
	c.on(t, "w1", `grep -F "$1" /etc/kubernetes/kubelet.conf`, server)
	for _, name := range [][2]string{{"kube-system", "kube-proxy"}, {"kube-public", "cluster-info"}} {
		if got := c.kubectlOn(t, "cp2", "-n", name[0], "get", "cm", name[1], "-o", "jsonpath={.data}"); !strings.Contains(got, server) {
			t.Errorf("%s does not name %s:\n%s", name[1], server, got)
		}
	}

	t.Log("the same name and address")
	c.saveWithKeys(t, "second.db")
	c.reinstall(t, "cp2")
	restored("second.db")
}

// testAdoptRestoreEndpoint restores a cluster whose endpoint is a name, from an archive of an earlier release. kubeadm generates the
// manifests from the configuration in the snapshot, in an apply that finishes the killed restore. The snapshot has an alarm.
func testAdoptRestoreEndpoint(t *testing.T, c *cluster) {
	c.only(t, "cp1", "w1")
	c.adopted(t, "k8s.example.com:6443", "cp1", "w1")
	before := c.containersOn(t, "w1")
	c.raiseAlarm(t, "cp1", "NOSPACE")
	c.saveWithKeys(t, "backup.db")
	sh(t, c.dir, keysAlone, "backup.db.keys.tar", "backup.db.keys.tar")
	c.loseControlPlane(t)
	for _, h := range []string{"cp2", "w1"} {
		c.on(t, h, `others=$(grep -v k8s.example.com /etc/hosts); printf '%s\n' "$others" "$1 k8s.example.com" >/etc/hosts`, c.address(t, "cp2"))
	}
	run(t, c.dir, "etcd", "restore", "backup.db", "--yes", "-f", c.File).want(t, 3).says(t, "nothing was changed", "/etc/kubernetes/extra")
	c.on(t, "cp2", `mkdir -p /etc/kubernetes/extra`)
	run(t, c.dir, "etcd", "restore", "backup.db", "-f", c.File).want(t, 3).says(t, "Any manual edits to the manifests") // not confirmed
	c.beginTo(t, "etcd", "restore", "backup.db").killedAfter(t, "swap-data")
	t.Log(c.apply(t).want(t, 0).says(t, "disarmed the NOSPACE alarm", "accepts writes").out)
	c.nothingToDo(t)
	c.on(t, "cp2", `grep -e --event-ttl=2h /etc/kubernetes/manifests/kube-apiserver.yaml`)
	c.survived(t, "cp2", "w1", before)
}

// testInstallerRestoreNew loses the only control plane node of an installer's cluster, and with it the etcd unit.
func testInstallerRestoreNew(script string) func(*testing.T, *cluster) {
	return func(t *testing.T, c *cluster) {
		c.adoptInstalled(t, script)
		c.kubectlOn(t, "cp1", "create", "configmap", "earlier")
		before, version := c.containersOn(t, "w1"), c.on(t, "cp1", `/usr/local/bin/etcd --version | sed -n 's/^etcd Version: //p'`)
		c.saveWithKeys(t, "backup.db")
		c.loseControlPlane(t)
		run(t, c.dir, "etcd", "restore", "backup.db", "--yes", "-f", c.File).want(t, 3).says(t, "the snapshot is of etcd 3.5")
		c.edit(t, func(f *spec.Cluster) { f.Spec.Artifacts.Versions = map[string]string{"etcd": version} })
		t.Log(run(t, c.dir, "etcd", "restore", "backup.db", "--yes", "-f", c.File).want(t, 0).out)
		c.nothingToDo(t)
		c.kubectlOn(t, "cp2", "get", "configmap", "earlier")
		config := c.kubectlOn(t, "cp2", "-n", "kube-system", "get", "cm", "kubeadm-config", "-o", "jsonpath={.data.*}")
		if strings.Contains(config, c.address(t, "cp1")+":") || !strings.Contains(config, c.address(t, "cp2")+":2379") {
			t.Errorf("kubeadm's configuration does not list the new member alone:\n%s", config)
		}
		c.podsWork(t, "cp2", "w1")
		c.survived(t, "cp2", "w1", before)
	}
}

// testInstallerBackup turns on backups in a cluster with KubeKey's layout, goes back to a point in time, and then restores the
// cluster from the bucket onto three new hosts.
func testInstallerBackup(t *testing.T, c *cluster) {
	c.adoptInstalled(t, "kubekey.sh")
	b, fresh := c.startBucket(t), []string{"cp2", "cp3", "cp4"}
	before, version := c.containersOn(t, "w1"), c.on(t, "cp1", `/usr/local/bin/etcd --version | sed -n 's/^etcd Version: //p'`)
	c.backUpWithHistory(t, b)
	c.apply(t).want(t, 0)
	c.kubectlOn(t, "cp1", "create", "configmap", "kept")
	time.Sleep(2 * time.Second) // the history is precise to about a second
	moment := time.Now().Format(time.RFC3339)
	time.Sleep(2 * time.Second)
	c.kubectlOn(t, "cp1", "delete", "configmap", "kept")
	b.awaitChangesUntil(t, time.Now())
	run(t, c.dir, "etcd", "restore", "--at", moment, "--yes", "-f", c.File).want(t, 0)
	c.kubectlOn(t, "cp1", "create", "configmap", "later")
	b.awaitChangesUntil(t, time.Now())

	c.power(t, "cp1", false)
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Artifacts.Versions = map[string]string{"etcd": version}
		f.Spec.Hosts = slices.DeleteFunc(f.Spec.Hosts, func(h spec.Host) bool { return h.Name == "cp1" })
		for _, name := range fresh {
			f.Spec.Hosts = append(f.Spec.Hosts, spec.Host{Name: name, Address: c.address(t, name), Roles: []string{spec.RoleControlPlane}})
		}
	})
	t.Log(run(t, c.dir, b.command("restore", "prod", "--yes", "-f", c.File)...).want(t, 0).out)
	c.nothingToDo(t)
	c.kubectlOn(t, "cp4", "get", "configmap", "kept", "later")
	c.inStep(t, fresh...)
	c.podsWork(t, "cp2", "cp3", "cp4", "w1")
	if after := c.containersOn(t, "w1"); after != before {
		t.Errorf("the containers on w1 were %s, and are %s", before, after)
	}
}

// loseControlPlane powers cp1 off, and replaces it with cp2 in the file.
func (c *cluster) loseControlPlane(t *testing.T) {
	t.Helper()
	c.power(t, "cp1", false)
	c.edit(t, func(f *spec.Cluster) {
		i := slices.IndexFunc(f.Spec.Hosts, func(h spec.Host) bool { return h.Name == "cp1" })
		f.Spec.Hosts[i] = spec.Host{Name: "cp2", Address: c.address(t, "cp2"), Roles: []string{spec.RoleControlPlane}}
	})
}

func (c *cluster) saveWithKeys(t *testing.T, file string) {
	t.Helper()
	if r := run(t, c.dir, "etcd", "snapshot", "save", "--to", file, "--with-keys", "-f", c.File).want(t, 0); strings.Contains(r.out+r.err,
		"not saved") {
		t.Errorf("the backup is incomplete: %s%s", r.out, r.err)
	}
}

// containersOn returns the IDs of the workload's running containers, according to a node's runtime.
func (c *cluster) containersOn(t *testing.T, node string) string {
	t.Helper()
	return c.on(t, node, `for pod in $(crictl pods -q --label app=web); do crictl ps -q --pod "$pod"; done | sort | grep .`)
}

// survived checks that the cluster has exactly two nodes, that the worker's kubelet reports to it, and that it kept its containers.
func (c *cluster) survived(t *testing.T, controlPlane, worker, before string) {
	t.Helper()
	if nodes := c.kubectlOn(t, controlPlane, "get", "nodes", "-o", "jsonpath={.items[*].metadata.name}"); nodes != controlPlane+" "+worker {
		t.Errorf("the nodes are %s", nodes)
	}
	renewed := func() string {
		return c.kubectlOn(t, controlPlane, "-n", "kube-node-lease", "get", "lease", worker, "-o", "jsonpath={.spec.renewTime}")
	}
	first := renewed()
	eventually(t, worker+" renews its lease", func() error {
		if renewed() == first {
			return fmt.Errorf("it was last renewed at %s", first)
		}
		return nil
	})
	after := c.containersOn(t, worker)
	for _, id := range strings.Fields(before) {
		if !strings.Contains(after, id) {
			t.Errorf("the container %s on %s was stopped", id, worker)
		}
	}
}
