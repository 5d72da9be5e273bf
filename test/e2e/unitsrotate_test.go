//go:build lab

package e2e

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

var smallKubespray = hosts(1, 1).on(upgradeFrom).then(func(t *testing.T, c *cluster) { c.adoptInstalled(t, "kubespray.sh") })

// testInstallerRotateCA replaces all CAs of a cluster whose etcd is a systemd unit, and is killed during the switch. As in clusters from
// before kubeadm 1.17, the first kubelet's kubeconfig embeds its certificate. The worker's kubelet uses serverTLSBootstrap.
func testInstallerRotateCA(t *testing.T, c *cluster) {
	c.on(t, "cp1", `pem=/var/lib/kubelet/pki/kubelet-client-current.pem
sed -i -e "s|client-certificate: .*|client-certificate-data: $(openssl x509 -in $pem | base64 -w0)|" \
	-e "s|client-key: .*|client-key-data: $(openssl pkey -in $pem | base64 -w0)|" /etc/kubernetes/kubelet.conf
grep -q client-key-data /etc/kubernetes/kubelet.conf`)
	c.on(t, "w1", `echo 'serverTLSBootstrap: true' >>/etc/kubernetes/kubelet-config.yaml; systemctl restart kubelet`)
	servesFromCA := func() error {
		_, err := c.try(t.Context(), "cp1", `curl -sS -m 5 -o /dev/null --cacert /etc/kubernetes/ssl/ca.crt "https://$1:10250/"`,
			c.address(t, "w1"))
		return err
	}
	eventually(t, "w1 has a serving certificate", func() error {
		for _, name := range strings.Fields(c.byHand(t, "get", "csr", "-o", "name")) {
			c.byHand(t, "certificate", "approve", name)
		}
		return servesFromCA()
	})
	c.byHand(t, "create", "configmap", "before")
	c.on(t, "cp1", copyCredentials)
	c.acceptsCopied(t, "yes")
	c.settles(t)
	t.Log(c.rotate(t, "ca", "--accept-outage").want(t, 0).says(t, "/usr/local/share/ca-certificates/etcd-ca.crt on cp1").out)
	c.rotateKilled(t, 0, []string{"certs"}, "--accept-outage", "--restart-pods", "--now")
	c.nothingToDo(t)
	c.onlyNewCAs(t)
	eventually(t, "w1 serves with a certificate of the new CA", servesFromCA)
	c.byHand(t, "get", "configmap", "before")
	c.podsWork(t, "cp1", "w1")
	c.podsUseAPI(t)
	c.signsRequests(t)
	c.on(t, "cp1", `/usr/local/bin/etcdctl.sh --endpoints=https://127.0.0.1:2379 endpoint health &&
	kubectl --kubeconfig=/etc/kubernetes/kubelet.conf get node cp1`)
	// Nothing but quorate renews the API server's client certificate, so it must not get kubeadm's one year.
	c.on(t, "cp1", `cd /etc/ssl/etcd/ssl; openssl x509 -noout -checkend 100000000 -in node-cp1.pem &&
	[ "$(stat -c '%a %U' ./* | sort -u)" = '700 etcd' ]`)
}

// testInstallerRotateKeys switches on encryption at rest there, and replaces the service account key.
func testInstallerRotateKeys(t *testing.T, c *cluster) {
	c.byHand(t, "create", "secret", "generic", "old", "--from-literal=a=b")
	c.edit(t, func(f *spec.Cluster) { f.Spec.Encryption.Provider = "secretbox" })
	t.Log(c.rotate(t, "encryption-key", "--accept-outage").want(t, 0).out)
	c.on(t, "cp1", `/usr/local/bin/etcdctl.sh --endpoints=https://127.0.0.1:2379 get /registry/secrets/default/old | grep -qa k8s:enc:secretbox:`)
	c.replacesTokenKey(t, func() string { return c.byHand(t, "create", "token", "default") }, "cp1")
	if got := c.byHand(t, "get", "secret", "old", "-o", "jsonpath={.data.a}"); got != "Yg==" {
		t.Errorf("the Secret has %q", got)
	}
}

// testUnitsRotateCA replaces the only CA of a cluster with hand-written units, without an outage, and is killed during the switch.
func testUnitsRotateCA(t *testing.T, c *cluster) {
	c.foreign(t, "binary.sh")
	c.adoptInto(t)
	kubectl := func(args ...string) string { return c.on(t, "cp1", handKubectl, args...) }
	kubectl("create", "deployment", "web", "--image="+c.on(t, "w1", `/opt/k8s/bin/ctr -n k8s.io images ls -q | grep /pause: | head -n 1`))
	kubectl("rollout", "status", "deployment/web", "--timeout=60s")
	c.settles(t) // the controller managers exit if they start before RBAC is set up
	const units = `cat /etc/systemd/system/kube-*.service /etc/kubernetes/*.env`
	const credentials = `cat /etc/kubernetes/cert/kubernetes.pem /etc/kubernetes/cert/kubernetes-key.pem >"$1"`
	before := c.on(t, "cp2", units)
	c.on(t, "cp1", credentials, "/root/old.pem")

	t.Log(c.rotate(t, "ca", "etcd").want(t, 0).says(t, "one CA serves as", "/root/.kube/config on cp1", "default/web-").out)
	c.signsRequests(t)
	c.rotateKilled(t, 0, []string{"certs"}, "--restart-pods")
	r := c.rotate(t, "ca", "--now").want(t, 0).says(t, "/root/.kube/config on cp3")
	if t.Log(r.out); strings.Contains(r.out, "the user kubernetes") {
		t.Error("a certificate that was reissued counts as still in use")
	}
	c.nothingToDo(t)

	c.on(t, "cp1", credentials, "/root/new.pem")
	urls := []string{c.address(t, "w1") + ":10250/pods"}
	for _, h := range c.controlPlanes() {
		urls = append(urls, c.address(t, h)+":6443/api", c.address(t, h)+":2379/version")
	}
	for _, url := range urls {
		const ask = `for c in old new; do curl -sk -m 10 -o /dev/null -w '%{http_code} ' --cert /root/$c.pem "https://$1" || true; done`
		if got := c.on(t, "cp1", ask, url); got != "401 200" && got != "000 200" {
			t.Errorf("%s responds to the old and the new certificate with %s", url, got)
		}
	}
	conf := run(t, c.dir, "kubeconfig", "-f", c.File).want(t, 0).out
	c.pipe(t, "cp1", conf, `cat >/root/.kube/config`)
	kubectl("scale", "deployment/web", "--replicas=2")
	kubectl("rollout", "status", "deployment/web", "--timeout=60s")
	kubectl("logs", "deployment/web")
	c.signsRequests(t)
	if after := c.on(t, "cp2", units); after != before {
		t.Errorf("the units have changed:\n%s", after)
	}
}
