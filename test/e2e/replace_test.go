//go:build lab

package e2e

import (
	"testing"
)

// testReplace: the first control plane node dies under traffic and another takes its place. Then it comes back with its
// old data, does no harm, and is cleaned up.
func testReplace(t *testing.T, c *cluster) {
	cl := c.startClients(t)
	c.power(t, "cp1", false)
	c.only(t, "cp2", "cp3", "cp4", "w1")
	c.apply(t).want(t, 1).says(t, "cp1") // cp1 stays on record until its cleanup is verified
	c.healthy(t)
	c.namedByNobody(t, "cp1", "cp2", "cp3", "cp4", "w1")

	c.power(t, "cp1", true)
	c.awaitScript(t, "cp1 says that its etcd is out", "cp1",
		`test -d /var/lib/etcd/member && journalctl -q -u etcd -o cat | grep -q 'has been removed from the cluster\|server is stopping'`)
	c.oneEtcd(t, "cp2", "cp3", "cp4")
	c.converge(t)
	c.healthy(t)
	c.cleaned(t, "cp1")
	cl.stop(t)
}

// namedByNobody fails the test if a file or certificate on the hosts still contains the address of the removed host.
func (c *cluster) namedByNobody(t *testing.T, gone string, hosts ...string) {
	t.Helper()
	for _, h := range hosts {
		if at := c.on(t, h, `grep -rlFw -e "$1" /etc /run/quorate /var/lib/kube-nginx /var/lib/kube-proxy 2>/dev/null
find /etc/kubernetes/pki -name '*.crt' | while read -r f; do openssl x509 -in "$f" -noout -text | grep -qFw -e "$1" && echo "$f"; done; true`, c.address(t, gone)); at != "" {
			t.Errorf("%s still names %s in %s", h, gone, at)
		}
	}
}
