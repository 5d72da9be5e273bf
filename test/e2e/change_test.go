//go:build lab

package e2e

import (
	"fmt"
	"testing"
)

// testChange repairs a control plane node that has lost its etcd data, and then removes the first node. It also checks that hosts which
// are dead when they are removed stay tracked until they are cleaned up or forgotten.
func testChange(t *testing.T, c *cluster) {
	c.on(t, "cp2", `systemctl stop etcd && rm -r /var/lib/etcd/member`)
	c.probe(t)
	c.oneEtcd(t, "cp1", "cp2", "cp3")

	stale := c.stale(t, "w1", "cp1")
	c.only(t, "cp2", "cp3", "w1")
	c.probed(t)
	stale()
	c.oneEtcd(t, "cp2", "cp3")
	c.nodesReady(t, "cp2", "cp2", "cp3", "w1")
	c.endpoints(t, "w1", "cp2", "cp3")
	c.cleaned(t, "cp1")
	// No host refers to it any more.
	address := c.address(t, "cp1")
	for _, h := range []string{"cp2", "cp3", "w1"} {
		if named := c.on(t, h, `grep -rlF "$1" /etc/quorate /etc/kubernetes /etc/systemd/system /etc/hosts 2>/dev/null || true`,
			address); named != "" {
			t.Errorf("%s still names %s in %s", h, address, named)
		}
	}

	// A dead host that is removed from the file is still tracked.
	c.power(t, "cp3", false)
	c.only(t, "cp2", "w1")
	r := c.apply(t)
	r.want(t, 3).says(t, "cp3") // two voters, one dead: no quorum to remove it with
	// cp3 returns, but the remaining API server is down, so only etcd knows of cp3.
	c.on(t, "cp2", `systemctl stop kube-apiserver`)
	c.power(t, "cp3", true)
	c.oneEtcd(t, "cp2", "cp3")
	c.converge(t)
	c.oneEtcd(t, "cp2")

	// A dead host that never returns must be forgotten explicitly.
	c.power(t, "w1", false)
	c.only(t, "cp2")
	c.apply(t).want(t, 1).says(t, "quorate forget w1")
	run(t, c.dir, "status", "-f", c.File).says(t, "w1 was removed from the file, and its cleanup is not verified")
	run(t, c.dir, "forget", "-f", c.File, "w1", "--yes").want(t, 0).says(t, "Wipe its disk")
	c.nothingToDo(t)
	run(t, c.dir, "forget", "-f", c.File, "w1", "--yes").want(t, 3)
	if list := c.kubectl(t, "cp2", "-n", "kube-system", "get", "configmap", "quorate-cluster", "-o",
		`jsonpath={.data.departed\.json}`); list != "[]" {
		t.Errorf("who was seen clean, or was given up, is still remembered: %s", list)
	}
}

// leftovers prints anything of the cluster that remains on a removed host.
const leftovers = `ls -d /etc/quorate /etc/kubernetes /opt/quorate /var/lib/etcd/member /var/lib/quorate/etcd /var/lib/quorate/kube-* /var/lib/quorate/quorate-lb \
	/run/quorate-lb 2>/dev/null || true
getent passwd etcd kube-apiserver kube-controller-manager kube-scheduler kube-lb || true; ss -Hltn | awk '$4 ~ /:(6443|2379|2380|10250|8443)$/'`

// stale writes references to the host gone into files on another host. Call the returned function after removing gone: it checks that
// doctor refs finds them, and finds nothing once they are deleted.
func (c *cluster) stale(t *testing.T, host, gone string) func() {
	t.Helper()
	address := c.address(t, gone)
	const kubeconfig, cron = "/root/.kube/stale", "/etc/cron.d/stale"
	c.on(t, host, `mkdir -p /root/.kube; sed "s|server: .*|server: https://$1:6443|" /etc/kubernetes/kubelet.conf >`+kubeconfig+`
echo "0 0 1 1 * root true https://$1:6443/healthz" >`+cron, address)
	return func() {
		t.Helper()
		run(t, c.dir, "doctor", "refs", "-f", c.File).want(t, 1).says(t, host+": kubeconfig "+kubeconfig+": "+address,
			host+": cron "+cron+":1: "+address)
		c.on(t, host, `rm `+kubeconfig+` `+cron)
		eventually(t, "nothing names "+gone, func() error { // its API server's lease may take a moment to expire
			if r := run(t, c.dir, "doctor", "refs", "-f", c.File); r.code != 0 {
				return fmt.Errorf("%s\n%s%s", r, r.out, r.err)
			}
			return nil
		})
	}
}
