//go:build lab

package e2e

import (
	"crypto/x509"
	"testing"
	"time"

	"k8s.io/client-go/util/keyutil"

	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/util/testenv"
)

// testRenewalStopsAtALoss renews the certificate of a scheduler whose kubeconfig has an edit that takes effect only when it restarts.
// Its serving certificate has expired, but is self-signed, so the renewal is no repair.
func testRenewalStopsAtALoss(t *testing.T, c *cluster) {
	const scheduler, kubelet = "/etc/kubernetes/kube-scheduler.kubeconfig", "/etc/kubernetes/kubelet.kubeconfig"
	c.foreign(t, "binary.sh")
	serveUntil := c.selfSignScheduler(t)
	c.schedulesPod(t, "before")
	c.adoptInto(t)
	serveUntil(time.Now().Add(-time.Hour))

	ca := c.authority(t, "cp1", "/etc/kubernetes/cert/ca", ".pem", "-key.pem")
	c.makeDue(t, ca, map[string][]string{"cp1": {scheduler}, "w1": {kubelet}})
	c.on(t, "cp1", `sed -i s/127.0.0.1:8443/127.0.0.1:8444/ "$1" && grep -q :8444 "$1"`, scheduler)
	before := c.on(t, "w1", `sha256sum "$1"`, kubelet)

	stopped := c.apply(t, "--ready-timeout", "20s").want(t, 1).says(t, "kube-scheduler", "--accept-loss")
	t.Log(stopped.out, stopped.err)
	if c.on(t, "w1", `sha256sum "$1"`, kubelet) != before {
		t.Error("the renewal went on to the next host")
	}

	c.on(t, "cp1", `sed -i s/127.0.0.1:8444/127.0.0.1:8443/ "$1" && systemctl restart kube-scheduler`, scheduler)
	c.smoothly(t, "apply").says(t, "the certificate serving.pem expired", "and apply does not renew it")
	serveUntil(time.Now().AddDate(1, 0, 0))
	c.nothingToDo(t)
	c.schedulesPod(t, "after")
}

// selfSignScheduler gives the scheduler on cp1 a self-signed serving certificate. The result reissues it with another expiry time.
func (c *cluster) selfSignScheduler(t *testing.T) (reissue func(notAfter time.Time)) {
	t.Helper()
	const certFile, keyFile = "/etc/kubernetes/cert/serving.pem", "/etc/kubernetes/cert/serving-key.pem"
	key := pkitest.NewKey(t)
	validUntil := func(end time.Time) {
		cert := pkitest.SelfSigned(t, &x509.Certificate{NotBefore: end.AddDate(-2, 0, 0), NotAfter: end}, key)
		c.pipe(t, "cp1", string(cert), `cat >"$1"`, certFile)
	}

	validUntil(time.Now().AddDate(1, 0, 0))
	c.pipe(t, "cp1", string(testenv.Must(keyutil.MarshalPrivateKeyToPEM(key))), `umask 077; cat >"$1"`, keyFile)
	c.on(t, "cp1", `sed -i "s|--leader-elect=true|& --tls-cert-file=$1 --tls-private-key-file=$2|" /etc/systemd/system/kube-scheduler.service &&
		systemctl daemon-reload && systemctl restart kube-scheduler`, certFile, keyFile)

	return validUntil
}
