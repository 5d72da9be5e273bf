//go:build lab

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

// testUpgradeEmulated upgrades all API servers while they emulate the old version, rolls back without losing later writes, and then
// completes the upgrade.
func testUpgradeEmulated(t *testing.T, c *cluster) {
	flavour, controlPlanes := c.load(t).Spec.Kubernetes.Flavour, len(c.controlPlanes())
	to := func(version, emulate string) result {
		c.edit(t, func(f *spec.Cluster) {
			f.Spec.Kubernetes, f.Spec.Upgrade = spec.Kubernetes{Version: version, Flavour: flavour},
				spec.Upgrade{Emulate: emulate, Drain: new(false)}
		})
		r := c.apply(t, fmt.Sprint("--accept-outage=", controlPlanes == 1)).want(t, 0)
		c.nothingToDo(t)
		return r
	}
	to(upgradeFrom, "")
	t.Log(to(upgradeTo, upgradeFrom).says(t, "rollback remains possible", "an etcd snapshot is saved first").out)
	if is := c.kubectl(t, "cp1", "get", "--raw", "/version"); !strings.Contains(is, upgradeTo) ||
		!strings.Contains(is, `"emulationMinor": "33"`) {
		t.Errorf("the API server is %s", is)
	}
	run(t, c.dir, "status", "-f", c.File).says(t, "emulates 1.33")
	c.kubectl(t, "cp1", "create", "configmap", "meanwhile")

	to(upgradeFrom, upgradeFrom)
	c.hasVersion(t, upgradeFrom)
	c.kubectl(t, "cp1", "get", "configmap", "meanwhile")

	to(upgradeTo, upgradeFrom)
	if out := to(upgradeTo, "").says(t, "rollback is not possible after this").out; strings.Contains(out, " drain ") {
		t.Errorf("a node was drained:\n%s", out)
	}
	c.hasVersion(t, upgradeTo)
}
