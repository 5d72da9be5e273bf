//go:build lab

package e2e

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

// testUpgradeUnits upgrades the binaries of hand-written units in place by one minor version. It rolls back a partial upgrade and then
// runs a full one; no unit may change. A worker that joins afterwards gets the new version.
func testUpgradeUnits(t *testing.T, c *cluster) {
	before := c.units(t, "cp1", "w1")
	runs := func(version string) {
		t.Helper()
		c.nothingToDo(t)
		for _, h := range c.controlPlanes() {
			c.on(t, h, `for n in apiserver controller-manager scheduler; do /proc/$(pidof kube-$n)/exe --version | grep -F "$1" || exit; done`,
				version)
		}
		nodes := c.on(t, "cp1", handKubectl, "get", "nodes", "--no-headers")
		if strings.Count(nodes, version) != strings.Count(nodes, "\n")+1 || strings.Contains(nodes, "Disabled") {
			t.Errorf("not all nodes are open and of %s:\n%s", version, nodes)
		}
	}
	c.beginUpgrade(t)
	c.version(t, upgradeFrom)
	c.apply(t).want(t, 0)
	runs(upgradeFrom)

	c.version(t, upgradeTo)
	t.Log(c.plan(t).want(t, 2).out)
	c.probed(t)
	if after := c.units(t, "cp1", "w1"); after != before {
		t.Errorf("units were changed:\n%s", difference(before, after))
	}
	c.joins(t, "w3", spec.RoleWorker)
	c.spares = []string{"cp4"}
	c.apply(t).want(t, 0)
	runs(upgradeTo)
}
