//go:build lab

package e2e

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

const kubeVIPVersion = "v1.0.0"

// kubeVIPManifest takes an image and the virtual IP. The binary is mounted from the host, so that no registry is needed.
const kubeVIPManifest = `apiVersion: v1
kind: Pod
metadata: {name: kube-vip, namespace: kube-system}
spec:
  hostNetwork: true
  hostAliases: [{ip: 127.0.0.1, hostnames: [kubernetes]}]
  containers:
  - name: kube-vip
    image: %q
    command: [/kube-vip, manager, --prometheusHTTPServer=]
    securityContext: {runAsUser: 0, capabilities: {add: [NET_ADMIN, NET_RAW]}}
    env:
    - {name: address, value: %q}
    - {name: port, value: "6443"}
    - {name: cp_enable, value: "true"}
    - {name: cp_namespace, value: kube-system}
    - {name: vip_arp, value: "true"}
    - {name: vip_interface, value: host0}
    - {name: vip_subnet, value: "32"}
    - {name: vip_nodename, value: cp1}
    - {name: vip_leaderelection, value: "true"}
    - {name: vip_leasename, value: kube-vip}
    - {name: vip_leaseduration, value: "8"}
    - {name: vip_renewdeadline, value: "6"}
    - {name: vip_retryperiod, value: "1"}
    volumeMounts: [{name: binary, mountPath: /kube-vip}, {name: kubeconfig, mountPath: /etc/kubernetes/admin.conf}]
  volumes:
  - {name: binary, hostPath: {path: /opt/kube-vip}}
  - {name: kubeconfig, hostPath: {path: /etc/kubernetes/super-admin.conf}}
`

// testAdoptKubeVIP grows a cluster whose endpoint is the address of a real kube-vip, restarts that for a renewal, and rotates the CA.
// Afterwards every control plane node must be able to hold the address.
func testAdoptKubeVIP(t *testing.T, c *cluster) {
	binary := filepath.Join(testenv.Must(os.UserCacheDir()), "quorate", "kube-vip", kubeVIPVersion)
	sh(t, ".", `testdata/kubevip.sh "$0" "$1"`, binary, kubeVIPVersion)
	nodes, vip := c.of(""), c.unusedAddress(t)
	for _, h := range nodes {
		c.pipe(t, h, file(t, binary), `cat >/opt/kube-vip && chmod 755 /opt/kube-vip`)
	}
	c.on(t, "cp1", `ip address add "$1/32" dev host0`, vip) // until kube-vip runs
	t.Setenv("ENDPOINT", vip+":6443")
	c.foreign(t, "kubeadm.sh", "cp1")
	c.pipe(t, "cp1", fmt.Sprintf(kubeVIPManifest, pauseImage(), vip), `cat >/etc/kubernetes/manifests/kube-vip.yaml`)
	c.awaitKubeVIP(t, vip, "cp1")
	c.adopt(t)

	c.joins(t, "cp2", spec.RoleControlPlane)
	c.joins(t, "cp3", spec.RoleControlPlane)
	c.converge(t)
	c.networked(t, nodes...)
	c.ageKubeVIPs(t, 350)
	holder := c.awaitKubeVIP(t, vip, nodes...)
	renewal := c.applySteps(t)
	renewal.oneHostAtATime(t, "run-kube-vip", "run-kube-vip")
	for _, h := range lists.Without(nodes, []string{holder}) {
		renewal.inOrder(t, "run-kube-vip "+h, "run-kube-vip "+holder)
	}
	holder = c.awaitKubeVIP(t, vip, lists.Without(nodes, []string{holder})...)

	c.ageKubeVIPs(t, 400)
	run(t, c.dir, "status", "-f", c.File).says(t, "losing "+holder, "clients of "+vip)
	c.converge(t)
	run(t, c.dir, "status", "-f", c.File).says(t, "tolerates the loss of any one host")

	patience *= 2 // one command restarts each API server three times; the fixture restores it
	r := c.rotate(t, "ca", "kubernetes", "--now", "--restart-pods")
	t.Log(r.out, r.err)
	r.want(t, 0).tookEffect(t).says(t, "restart kube-vip")
	if strings.Contains(r.out+r.err, "the API server could not query it") {
		t.Error("a kubelet was left out of the checks")
	}
	c.nothingToDo(t)

	// A kube-vip that its API server rejects keeps running, and only a failover shows it.
	for len(nodes) > 0 {
		holder = c.awaitKubeVIP(t, vip, nodes...)
		c.on(t, holder, `kill -STOP $(pidof kube-vip) && ip address del "$1/32" dev host0`, vip)
		nodes = lists.Without(nodes, []string{holder})
	}
}

// ageKubeVIPs leaves each kube-vip with a mounted kubeconfig whose one-year certificate is that many days old, and its host with a
// current one, as after a renewal.
func (c *cluster) ageKubeVIPs(t *testing.T, days int) {
	c.admin(t)
	aged, _ := pkitest.Issue(t, c.pki, pki.Cert{Issuer: pki.KubernetesCA, CommonName: "admin", Client: true}, time.Now().AddDate(0, 0, -days))
	for _, h := range c.of("") {
		c.on(t, h, `set -e; cd /etc/kubernetes; f=admin.conf; [ ! -e super-admin.conf ] || f=super-admin.conf
cp -p $f current; sed "s,client-certificate-data: .*,client-certificate-data: $1," current >$f; mv current $f`,
			base64.StdEncoding.EncodeToString(aged))
	}
}

// awaitKubeVIP waits until one of the candidates has kube-vip's lease and serves the API at its address, and returns that host.
func (c *cluster) awaitKubeVIP(t *testing.T, vip string, candidates ...string) (holder string) {
	t.Helper()
	eventually(t, fmt.Sprint("the virtual IP is on one of ", candidates), func() (err error) {
		holder, err = c.try(t.Context(), "cp1", `kubectl --kubeconfig=/etc/kubernetes/admin.conf --server="https://$1:6443" \
	--request-timeout=3s -n kube-system get lease kube-vip -o 'jsonpath={.spec.holderIdentity}'`, vip)
		if err == nil && !slices.Contains(candidates, holder) {
			return fmt.Errorf("%q has the lease", holder)
		} else if err == nil {
			_, err = c.try(t.Context(), holder, `ip -o address | grep -F " $1/"`, vip)
		}
		return err
	})
	return holder
}
