//go:build lab

package e2e

import "testing"

// testSELinux creates a cluster whose control plane node is a virtual machine with enforcing SELinux, firewalld and NetworkManager.
func testSELinux(t *testing.T, c *cluster) {
	c.on(t, "cp1", `set -ex; systemctl start firewalld; setenforce 1; ps -o label= 1 | grep init_t
! systemctl is-active systemd-networkd || exit 1; nmcli connection show --active | grep ^lab`)
	c.openFirewalls(t, "cp1")
	c.apply(t).want(t, 0).says(t, "SELinux is enforcing")
	c.create(t, "cp1", everywhere)
	c.podsConnect(t)
	c.getsOOMProtection(t, "cp1")

	// Each of these discards routes or rules.
	c.on(t, "cp1", `set -e; nmcli connection up lab; firewall-cmd --reload; test "$(getenforce)" = Enforcing`)
	eventually(t, "pods connect again", func() error { return c.tryPods(t) })
}

// getsOOMProtection checks the OOM scores on a virtual machine. It then removes them, as on a host that an earlier quorate
// has set up, and expects apply to restore them without a restart.
func (c *cluster) getsOOMProtection(t *testing.T, host string) {
	const pids = `$(for name in containerd etcd kube-apiserver quorate-test; do pidof -s $name; done)`
	check := func() string {
		t.Helper()
		if is := c.on(t, host, `echo $(for p in `+pids+`; do cat /proc/$p/oom_score_adj; done)`); is != "-999 -997 -997 -997" {
			t.Errorf("containerd, etcd, the API server and a Guaranteed pod have the OOM scores %s", is)
		}
		return c.on(t, host, `echo `+pids)
	}
	before := check()
	c.on(t, host, `set -e; cd /etc/systemd/system; sed -i /^OOMScoreAdjust/d containerd.service etcd.service kube-apiserver.service
for p in `+pids+`; do echo 0 >/proc/$p/oom_score_adj; done`)
	c.apply(t).want(t, 0).says(t, "risk: safe", "not protected from the OOM killer yet")
	if after := check(); after != before {
		t.Errorf("the processes were %s and are now %s", before, after)
	}
}
