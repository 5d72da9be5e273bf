//go:build lab

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

// testOrdinaryHost uses a hardened host in a corporate network, with leftovers of earlier software. quorate must tolerate what it can and
// report the rest with advice that works.
func testOrdinaryHost(t *testing.T, c *cluster) {
	c.on(t, "cp1", `set -e
useradd -m -p '*' ops; cp -r /root/.ssh /home/ops; chown -R ops /home/ops
printf 'Defaults requiretty\nops ALL=(ALL) NOPASSWD: ALL\n' >/etc/sudoers.d/hardened
echo 'session optional pam_umask.so umask=027' | tee -a /etc/pam.d/common-session /etc/pam.d/common-session-noninteractive
printf 'http_proxy=http://127.0.0.1:9\nhttps_proxy=http://127.0.0.1:9\n' >>/etc/environment
echo 'net.ipv4.ip_forward = 0' >/etc/sysctl.d/99-hardened.conf
mkdir -p /etc/cni/net.d; echo '{}' >/etc/cni/net.d/10-flannel.conflist
ip link add cni0 type bridge; ip addr add 10.42.0.1/24 dev cni0
iptables -P FORWARD DROP
cp /etc/resolv.conf /root; printf 'nameserver\t127.0.0.1\n' >/etc/resolv.conf`)
	c.edit(t, func(f *spec.Cluster) { f.Spec.SSH.User = "ops" })
	status := func() result { return run(t, c.dir, "status", "-f", c.File) }
	status().want(t, 1).says(t, "UNKNOWN: cp1 could not be queried", `"Defaults:ops !requiretty"`)
	c.on(t, "cp1", `echo 'Defaults:ops !requiretty' >/etc/sudoers.d/quorate`)

	run(t, c.dir, "doctor", "hosts", "-f", c.File).want(t, 1).says(t, "10-flannel.conflist sorts before", "cni0 has the address 10.42.0.1/24",
		"is DROP, as Docker", "points to the loopback address 127.0.0.1")
	c.on(t, "cp1", `rm /etc/cni/net.d/10-flannel.conflist; ip link delete cni0`)
	t.Log(c.apply(t).want(t, 1).says(t, "warning: cp1: the FORWARD policy of iptables", "CoreDNS is crash-looping on cp1",
		"possible cause: cp1: resolv.conf points to the loopback address 127.0.0.1").err)
	const allowPods = "iptables -A FORWARD -s 10.244.0.0/16 -j ACCEPT; iptables -A FORWARD -d 10.244.0.0/16 -j ACCEPT"
	run(t, c.dir, "doctor", "hosts", "-f", c.File).says(t, allowPods)
	c.on(t, "cp1", `cp /root/resolv.conf /etc; `+allowPods)
	c.admin(t)
	c.kubectl(t, "cp1", "-n", "kube-system", "delete", "pods", "-l", "k8s-app=kube-dns")
	eventually(t, "only the failed apply's pod network check is left", func() error {
		if r := c.plan(t); r.code != 0 || !strings.HasSuffix(r.out, "no changes; apply will check the pod network on cp1\n") {
			return fmt.Errorf("%s\n%s", r, r.out)
		}
		return nil
	})
	status().want(t, 0)

	c.on(t, "cp1", `rm /etc/sysctl.d/zz-quorate.conf; sysctl -w net.ipv4.ip_forward=0`)
	c.apply(t).want(t, 0).says(t, "net.ipv4.ip_forward is 0, by /etc/sysctl.d/99-hardened.conf")
	c.power(t, "cp1", false)
	c.power(t, "cp1", true)
	c.awaitOutput(t, "the host forwards after a boot", "1", "cp1", `sysctl -n net.ipv4.ip_forward`)
}
