//go:build lab

package e2e

import (
	"crypto/tls"
	"fmt"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/util/lists"
)

var rotatedUnits = hosts(1, 1).then(testUnitsRotate)

// testExtendCA extends two CAs under traffic from clients that have the old certificate, with a worker powered off and a kill on the way.
func testExtendCA(t *testing.T, c *cluster) {
	running := func() (all []string) {
		for _, h := range without(c.of(""), "w2") {
			all = append(all, strings.Fields(c.on(t, h, `/opt/quorate/bin/crictl ps -q`))...)
		}
		return all
	}
	before, old := running(), c.authorities(t)
	c.rotate(t, "ca", "--extend").want(t, 0).says(t, "needs no extension")
	c.edit(t, func(f *spec.Cluster) { f.Spec.PKI.CADays = 7300 })
	c.on(t, "cp2", `cp /etc/kubernetes/pki/ca.crt /etc/my-copy.pem`)
	c.power(t, "w2", false)
	run(t, c.dir, "rotate", "ca", "--extend", "-f", c.File).says(t, "/etc/my-copy.pem on cp2", "no workload pod is restarted")
	const deferred = 1 // the steps on w2 remain
	c.planned(t, func() { c.rotateKilled(t, deferred, []string{"extend-ca"}, "kubernetes", "etcd", "--extend") })
	for i, ca := range c.authorities(t) {
		if gained := ca.Leaf.NotAfter.Sub(old[i].Leaf.NotAfter) > 9*365*24*time.Hour; gained != (i < 2) {
			t.Errorf("%s expires on %s", ca.Leaf.Subject, ca.Leaf.NotAfter)
		}
	}
	if gone := lists.Without(before, running()); len(before) == 0 || len(gone) > 0 {
		t.Errorf("of the containers %s, these have ended: %s", before, gone)
	}
	c.catchesUpWithCAs(t, "w2")
	c.oneCA(t)
	c.signsRequests(t)
	c.rotate(t, "ca", "kubernetes", "--extend").want(t, 0).says(t, "needs no extension", "older than the extension", "kube-system/coredns-")
}

// expireCAs gives the CAs, all their copies and the certificates under /etc/kubernetes an expiry date in the past. It does the same to the
// certificates of some kubelets, and then reboots all hosts, so that no connection survives.
func (c *cluster) expireCAs(t *testing.T, cas []tls.Certificate, kubelets ...string) {
	t.Helper()
	for _, ca := range cas {
		past := *ca.Leaf
		expired(&past)
		signed := pkitest.Sign(t, &past, &past, ca.PrivateKey)
		for _, h := range c.of("") {
			c.on(t, h, `b64() { printf %s "$1" | base64 -w0; }
for f in $(grep -rlF -e "$(printf %s "$1" | tail -n 3 | head -n 1)" /etc); do printf %s "$2" >"$f"; done
grep -rlsF "$(b64 "$1")" /etc /root/.kube | xargs -r sed -i "s|$(b64 "$1")|$(b64 "$2")|"`,
				string(pki.PEM(ca.Leaf)), string(signed))
		}
	}
	for _, h := range c.of("") {
		c.expire(t, h, cas, "/etc/kubernetes")
	}
	for _, h := range kubelets {
		c.expire(t, h, cas, "/var/lib/kubelet/pki")
	}
	for _, on := range []bool{false, true} {
		for _, h := range c.of("") {
			c.power(t, h, on)
		}
	}
	eventually(t, "etcd runs, and the plan is blocked", func() error {
		if _, err := c.try(t.Context(), "cp1", "pidof etcd"); err != nil {
			return err
		}
		if r := c.plan(t); !strings.Contains(r.out+r.err, "quorate rotate ca --extend") || strings.Contains(r.out+r.err, "unreachable") {
			return fmt.Errorf("%s%s", r.out, r.err)
		}
		return nil
	})
}

// testExtendExpiredKubeadm revives an adopted kubeadm cluster whose CAs have expired. cp1 runs etcd with the expired CA, and cp2's kubelet
// cannot start.
func testExtendExpiredKubeadm(t *testing.T, c *cluster) {
	t.Setenv("ENDPOINT", "api.expired.internal:6443")
	c.foreign(t, "kubeadm.sh", c.of("")...)
	c.adoptInto(t)
	c.byHand(t, "create", "secret", "generic", "old", "--from-literal=a=b")
	c.expireCAs(t, c.authorities(t), "cp2")
	if r := c.runAdopt(t); r.code != 0 || !strings.Contains(r.err, "quorate rotate ca --extend") {
		t.Error(r)
	}
	run(t, c.dir, "doctor", "-f", c.File).says(t, "the etcd CA", "quorate rotate ca --extend")
	t.Log(c.rotate(t, "ca", "--extend", "--accept-outage", "--restart-pods").want(t, 0).says(t, "/root/.kube/config on cp1",
		"evicted the pod kube-system/kube-proxy-").out)
	c.plan(t).want(t, 0).says(t, "super-admin.conf on cp1 has expired")
	c.on(t, "cp1", `kubeadm certs renew super-admin.conf`)
	c.nothingToDo(t)
	if got := c.byHand(t, "get", "secret", "old", "-o", "jsonpath={.data.a}"); got != "Yg==" {
		t.Errorf("the Secret has %q", got)
	}
	c.byHand(t, "-n", "kube-system", "rollout", "status", "deployment/coredns", "--timeout=60s")
	c.byHand(t, "-n", "kube-system", "logs", "-l", "k8s-app=kube-proxy", "--tail=1")
}

// testExtendExpiredUnits does the same for hand-written units, which have one CA for everything.
func testExtendExpiredUnits(t *testing.T, c *cluster) {
	c.expireCAs(t, []tls.Certificate{c.authority(t, "cp1", "/etc/kubernetes/cert/ca", ".pem", "-key.pem")})
	t.Log(c.rotate(t, "ca", "--extend", "--accept-outage").want(t, 0).says(t, "stop what has loaded etcd's expired CA").out)
	c.nothingToDo(t)
	c.usesHandmade(t, "cp1")
}
