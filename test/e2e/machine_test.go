//go:build lab

package e2e

import "testing"

// testMachine creates a cluster on one VM, where the lab mounts and configures nothing and the cluster file needs no settings for
// containers.
func testMachine(t *testing.T, c *cluster) {
	c.on(t, "cp1", `test ! -e /usr/share/quorate && test ! -e /var/lib/quorate && test -e /sys/fs/cgroup/cgroup.controllers`)
	c.converge(t)
	c.nodesReady(t, "cp1", "cp1")
}
