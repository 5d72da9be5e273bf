//go:build lab

package e2e

import (
	"math/rand/v2"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/lab"
	"quorate.dev/quorate/internal/util/testenv"
)

// testCreateKilled creates a cluster while quorate is killed again and again. cp3 can neither see the artifact store nor
// fetch from other hosts, so it gets its binaries over SSH; w2 only lacks the store.
func testCreateKilled(t *testing.T, c *cluster) {
	beforeUpgrade(t, c)
	c.only(t, "cp1", "cp2", "cp3", "w1", "w2")
	own := layout.Systemd().Own
	c.on(t, "cp3", `nft "table inet e2e { chain out { type filter hook output priority 0; tcp dport $1 reject with tcp reset; }; }"`,
		own.HandoverPort)
	for _, h := range []string{"cp3", "w2"} {
		c.on(t, h, `mount -t tmpfs -o ro empty "$1"`, lab.SeedPath)
	}
	c.createKilling(t, rand.New(rand.NewPCG(testenv.Seed(t), 0)), 5, 40)
	for _, h := range []string{"cp3", "w2"} {
		c.on(t, h, `readlink -f /opt/quorate/bin/kubelet | grep "^$1/" && umount "$2"`, own.Store, lab.SeedPath)
	}
	c.on(t, "cp3", `nft delete table inet e2e`)
	c.createdCleanly(t)
}

// testRemoveWorker removes a worker. Its pods move without violating their disruption budget.
func testRemoveWorker(t *testing.T, c *cluster) {
	moved := c.movable(t, "w2", "w1")
	c.only(t, "cp1", "cp2", "cp3", "w1")
	c.planned(t, func() { c.applySteps(t).inOrder(t, "drain w2", "delete-node w2", "clean w2") })
	moved()
	c.nodesReady(t, "w1", c.of("")...)
	c.cleaned(t, "w2")
}

// testResize shrinks the control plane to one node and grows it back to three.
func testResize(t *testing.T, c *cluster) {
	c.planned(t, func() {
		c.only(t, "cp2", "w1")
		shrink := c.applySteps(t)
		shrink.oneHostAtATime(t, "remove-member", "remove-member")
		shrink.inOrder(t, "drain cp3", "remove-member cp3", "clean cp3")
		c.oneEtcd(t, "cp2")
		c.cleaned(t, "cp3", "cp4")

		c.only(t, "cp1", "cp2", "cp3", "w1")
		grow := c.applySteps(t)
		grow.oneHostAtATime(t, "add-learner", "promote")
		for _, h := range []string{"cp1", "cp3"} {
			grow.inOrder(t, "tell "+h, "keys "+h, "add-learner "+h, "run-etcd "+h, "promote "+h)
		}
	})
	c.healthy(t)
}

// testReset removes the cluster from all of its hosts.
func testReset(t *testing.T, c *cluster) {
	run(t, c.dir, "reset", "--yes", "-f", c.File).want(t, 0)
	c.cleaned(t, c.of("")...)
}

// testDualStack creates a dual-stack cluster with metrics-server.
func testDualStack(t *testing.T, c *cluster) {
	c.edit(t, func(f *spec.Cluster) { f.Spec.Addons.MetricsServer = true })
	inFolder(t, c.dir, program, "artifacts", "build", "-f", c.File) // compiling it can take longer than an apply may
	c.converge(t)
	pods(t, c)
	c.overIPv6(t)
	top(t, c)
}

// healthy checks that etcd's members, the nodes and the endpoints of the kubernetes Service are those of the cluster file.
func (c *cluster) healthy(t *testing.T) {
	t.Helper()
	c.oneEtcd(t, c.controlPlanes()...)
	c.nodesReady(t, "w1", c.of("")...)
	c.endpoints(t, "w1", c.controlPlanes()...)
}

// cleaned checks that nothing of the cluster is left on the hosts.
func (c *cluster) cleaned(t *testing.T, hosts ...string) {
	t.Helper()
	for _, h := range hosts {
		c.hasNone(t, h, leftovers)
	}
}

// hasNone fails the test if a script that lists what must be gone from a host prints anything.
func (c *cluster) hasNone(t *testing.T, host, script string, args ...string) {
	t.Helper()
	if left := c.on(t, host, script, args...); left != "" {
		t.Errorf("%s still has %s", host, left)
	}
}
