//go:build lab

package e2e

import "testing"

// testRenewalStopsAtALoss renews the certificate of a scheduler whose kubeconfig has an edit that takes effect only when it restarts.
func testRenewalStopsAtALoss(t *testing.T, c *cluster) {
	const scheduler, kubelet = "/etc/kubernetes/kube-scheduler.kubeconfig", "/etc/kubernetes/kubelet.kubeconfig"
	c.foreign(t, "binary.sh")
	c.schedulesPod(t, "before")
	c.adoptInto(t)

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
	c.smoothly(t, "apply")
	c.nothingToDo(t)
	c.schedulesPod(t, "after")
}
