//go:build lab

package e2e

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

// testUpgradeAirGap creates a cluster with external etcd from an empty store and one bundle, and upgrades it two workers at a time. No
// host may send a packet out of the lab.
func testUpgradeAirGap(t *testing.T, c *cluster) {
	c.edit(t, func(f *spec.Cluster) { f.Spec.Kubernetes.Version, f.Spec.Upgrade.MaxUnavailable = upgradeTo, "2" })
	run(t, c.dir, "artifacts", "bundle", "-f", c.File, "--from", upgradeFrom).want(t, 0)
	for _, h := range c.of("") {
		c.on(t, h, `nft "table ip gap { chain out { type filter hook postrouting priority 500;
oifname host0 ip daddr != { $1, 10.244.0.0/16, 10.96.0.0/12 } counter drop; }; }"`, c.Prefix().String())
	}
	apply := func() string {
		out, err := output(t.Context(), "env", "-i", "HTTPS_PROXY=http://127.0.0.1:1",
			"HOME="+t.TempDir(), "XDG_CACHE_HOME="+c.dir, program, "apply", "--yes", "--accept-outage",
			"-f", c.File)
		if err != nil {
			t.Fatal(err, out)
		}
		return out
	}
	c.version(t, upgradeFrom)
	apply()
	c.version(t, upgradeTo)
	if out := apply(); !strings.Contains(out, "w1 w2  drain") {
		t.Errorf("no two workers are drained together:\n%s", out)
	}
	c.hasVersion(t, upgradeTo)
	for _, h := range c.of("") {
		c.on(t, h, `nft list table ip gap | grep 'packets 0 '`)
	}
}
