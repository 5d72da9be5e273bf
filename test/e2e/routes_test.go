//go:build lab

package e2e

import "testing"

// routesReturn deletes the routes to other hosts' pods in several ways, and checks that they come back without an apply.
func routesReturn(t *testing.T, c *cluster, host string) {
	t.Helper()
	const show = `ip route show proto 117`
	want := c.on(t, host, show+` | grep via`)
	for _, harm := range []string{
		`ip route flush proto 117`,
		`ip link set host0 down; sleep 1; ip link set host0 up`,
		`systemctl stop systemd-networkd; systemctl start systemd-networkd; networkctl reconfigure host0; sleep 1`,
	} {
		c.on(t, host, harm)
		c.awaitOutput(t, host+" has its routes after "+harm, want, host, show)
	}
}
