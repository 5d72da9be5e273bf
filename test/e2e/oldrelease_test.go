//go:build lab

package e2e

import (
	"errors"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
)

// Every later quorate must accept the clusters and files that these commits created.
const firstRelease, secondRelease, thirdRelease = "b3f34eb", "3b2ba04", "a4eae7c4"

// accept134 adds Kubernetes 1.34 to the two version tables of the first release, which knows only 1.35 and 1.36, so that no Kubernetes
// has to be compiled. Commit 0bca7ea0 added the same entries, and needed no other change for the systemd flavour.
const accept134 = `sed -i 's/^var SupportedMinors = \[\]string{/&"1.34", /' internal/spec/validate.go
sed -i '/^var sets = /a "v1.34": {Etcd: "3.6.5", Containerd: "2.2.3", Runc: "1.3.4", CNI: "1.9.1", CoreDNS: "1.12.1",\
Crictl: "1.36.0", Pause: "3.10.1", MetricsServer: "0.9.0"},' internal/artifact/versions.go`

// buildRelease builds a commit after running the scripts in its source tree, and returns the directory that holds its bin/quorate.
func buildRelease(t *testing.T, commit string, scripts ...string) string {
	dir := t.TempDir()
	sh(t, "../..", `git archive "$1" | tar -x -C "$0"`, dir, commit)
	for _, script := range scripts {
		sh(t, dir, script)
	}
	sh(t, dir, `CGO_ENABLED=0 go build -o bin/ ./cmd/...`)
	return dir
}

// testSecondRelease: a cluster of the second release gets its OOM protection in a step that is shown, and the failover of pods.
// The control plane does not restart.
func testSecondRelease(t *testing.T, c *cluster) {
	old := buildRelease(t, secondRelease)
	sh(t, c.dir, `"$0"/bin/quorate apply --yes -f "$1"`, old, c.File)
	c.kubectl(t, "cp1", "create", "secret", "generic", "earlier", "--from-literal=a=b")
	sh(t, c.dir, `"$0"/bin/quorate etcd snapshot save --to old.db --with-keys -f "$1"`, old, c.File)
	const processes = `for name in containerd etcd kube-apiserver kubelet; do pidof $name; done`
	before := c.on(t, "cp1", processes)
	t.Log(c.plan(t).want(t, 2).says(t, "risk: safe", "OOM killer", "quorate-lb is from another build").out)
	c.probed(t)
	if after := c.on(t, "cp1", processes); after != before {
		t.Errorf("the processes were %q and are %q", before, after)
	}
	c.on(t, "cp1", `for name in containerd etcd kube-apiserver; do systemctl show -p OOMScoreAdjust $name | grep -e =-99; done`)
	run(t, c.dir, "doctor", "-f", c.File).want(t, 0)
	testPodFailover(t, c)
	c.restoresOldSnapshot(t)
}

// restoresOldSnapshot restores old.db, which an earlier release has saved with the Secret "earlier".
func (c *cluster) restoresOldSnapshot(t *testing.T) {
	c.kubectl(t, "cp1", "delete", "secret", "earlier")
	run(t, c.dir, "etcd", "restore", "old.db", "--yes", "-f", c.File).want(t, 0)
	c.kubectl(t, "cp1", "get", "secret", "earlier")
	c.nothingToDo(t)
}

// testUpgradeOfQuorate takes over a cluster of the first release with a safe plan, and then changes it.
func testUpgradeOfQuorate(t *testing.T, c *cluster) {
	old := buildRelease(t, firstRelease, accept134)
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Artifacts.Versions = map[string]string{"etcd": "3.6.5", "coredns": "1.12.1"} // other tests have built these
	})
	sh(t, c.dir, `"$0"/bin/quorate apply --yes -f "$1"`, old, c.File)
	c.kubectl(t, "cp1", "create", "secret", "generic", "earlier", "--from-literal=a=b")
	sh(t, c.dir, `"$0"/bin/quorate etcd snapshot save --to old.db --with-keys -f "$1"`, old, c.File)
	ca := c.oneCA(t)

	t.Log(c.plan(t).want(t, 2).says(t, "risk: safe", "record the cluster ID").out)
	c.probed(t)
	id := c.keys(t, "cp1").ClusterID()
	for _, h := range c.controlPlanes() {
		if got := c.on(t, h, `cat /etc/quorate/cluster-id`); got != id {
			t.Errorf("%s has recorded the id %q, want %q", h, got, id)
		}
	}
	run(t, c.dir, "journal", "-f", c.File, "--id", id[:12], "-n", "2000").want(t, 0).says(t, "create the cluster's keys", "record the "+
		"cluster ID")
	routesReturn(t, c, "w1")
	c.servesAnotherName(t)
	if c.oneCA(t) != ca {
		t.Error("the cluster has another CA")
	}
	run(t, c.dir, "etcd", "snapshot", "verify", "old.db").want(t, 0)
	c.restoresOldSnapshot(t)
}

// testThirdRelease has the third release back up a busy etcd until it labels a snapshot with too low a revision. That backup restores,
// and a step that is shown updates the timer.
func testThirdRelease(t *testing.T, c *cluster) {
	old, b := buildRelease(t, thirdRelease), c.startBucket(t)
	c.backUpTo(t, b)
	sh(t, c.dir, `"$0"/bin/quorate apply --yes -f "$1"`, old, c.File)
	c.kubectl(t, "cp1", "create", "secret", "generic", "hidden", "--from-literal=a=b")
	c.on(t, "cp1", ownEtcd+`for n in 1 2 3; do systemd-run -q --unit writer$n sh -c "while $e put /busy x; do :; done"; done`)
	eventually(t, "the third release cannot restore its own backup", func() error {
		c.on(t, "cp1", ownEtcd+`$e del /quorate/keep/snapshot; rm -f /var/lib/quorate/snapshots/keep-*; systemctl start quorate-keep`)
		out := sh(t, c.dir, `"$0"/bin/quorate "$@" 2>&1 || true`, append([]string{old}, b.command("verify", "prod")...)...)
		if !strings.Contains(out, "it is at revision") {
			return errors.New(out)
		}
		return nil
	})
	c.on(t, "cp1", `systemctl stop writer1 writer2 writer3`)
	mislabelled := b.hasBackup(t)
	run(t, c.dir, b.command("verify", "prod", "--all")...).want(t, 0).says(t, mislabelled.Name, "The keys decrypt /registry/secrets/")
	run(t, c.dir, "backup", "now", "-f", c.File).want(t, 1).says(t, "from an earlier release; run quorate apply")

	t.Log(c.plan(t).want(t, 2).says(t, "risk: safe", "install the maintenance timer").out)
	c.apply(t).want(t, 0)
	if b.hasBackup(t).Name == mislabelled.Name {
		t.Error("the updated timer has not taken a snapshot")
	}
	run(t, c.dir, b.command("restore", "prod", "--snapshot-archive", mislabelled.Name, "--yes", "-f", c.File)...).want(t, 0)
	c.on(t, "cp1", ownEtcd+`$e get /busy | grep x`)
	c.nothingToDo(t)
	run(t, c.dir, "backup", "now", "-f", c.File).want(t, 0)
	run(t, c.dir, b.command("verify", "prod", "--all")...).want(t, 0)
}

// testFourthRelease has the fourth release adopt a kubeadm cluster, and back it up with history. The plan that takes it over is safe,
// and a backup from before that restores.
func testFourthRelease(t *testing.T, c *cluster) {
	current, b := program, c.startBucket(t)
	t.Cleanup(func() { program = current })

	program = buildRelease(t, fourthRelease) + "/bin/quorate"
	c.adopt(t)
	c.backUpWithHistory(t, b)
	c.converge(t)
	c.byHand(t, "create", "secret", "generic", "earlier", "--from-literal=a=b")
	created := time.Now()
	b.awaitChangesUntil(t, created)

	program = current
	run(t, c.dir, b.command("verify", "prod", "--all")...).want(t, 0)
	moment := time.Now().UTC().Format(time.RFC3339)
	t.Log(c.plan(t).want(t, 2).says(t, "risk: safe", "install the maintenance timer").out)
	c.probed(t)
	run(t, c.dir, "status", "-f", c.File).want(t, 0)

	c.byHand(t, "delete", "secret", "earlier")
	b.awaitChangesUntil(t, time.Now())
	run(t, c.dir, b.command("restore", "prod", "--at", moment, "--yes", "-f", c.File)...).want(t, 0)
	c.byHand(t, "get", "secret", "earlier")
	c.replacesPods(t, "cp1")
	c.nothingToDo(t)
}
