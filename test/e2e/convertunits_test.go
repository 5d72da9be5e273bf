//go:build lab

package e2e

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/pki/pkitest"
)

// The life of a cluster with hand-written units on cp1 and w1.
var (
	unitsAdopted = hosts(4, 3).on(upgradeFrom).then(adoptSmallUnits)
	unitsGrown   = unitsAdopted.then(testGrowUnits)
)

// printPauseImage prints the only image that a worker with hand-written units has.
const printPauseImage = `/opt/k8s/bin/ctr -n k8s.io images ls -q | grep /pause: | head -n 1`

func adoptSmallUnits(t *testing.T, c *cluster) {
	c.foreign(t, "binary.sh", "cp1", "w1")
	r := c.runAdopt(t, "--name", "prod")
	c.useFile(t, "prod.yaml", r.want(t, 0).out)
	c.settles(t) // its controllers keep restarting until the API server is ready
}

// testGrowUnits adds a worker and two control plane nodes under traffic. On the adopted hosts, only the server lists may change.
func testGrowUnits(t *testing.T, c *cluster) {
	c.spares = []string{"cp4", "w3"}
	before := c.units(t, "cp1", "w1")

	t.Log("a worker joins")
	c.joins(t, "w2", spec.RoleWorker)
	c.probed(t)
	if after := c.units(t, "cp1", "w1"); after != before {
		t.Errorf("hosts that were found were changed:\n%s", difference(before, after))
	}
	image := c.on(t, "w1", printPauseImage)
	c.on(t, "cp1", handKubectl, "create", "deployment", "web", "--image="+image, "--replicas=4")
	c.runs(t, "cp1", "web", 4, "w1", "w2")
	// The API server must resolve each kubelet's name.
	c.on(t, "cp1", `for p in $(/opt/k8s/bin/kubectl get pods -o name); do /opt/k8s/bin/kubectl logs "$p" || exit; done`)

	t.Log("two control planes join")
	c.joins(t, "cp2", spec.RoleControlPlane)
	c.joins(t, "cp3", spec.RoleControlPlane)
	c.plan(t).want(t, 2).says(t, "reload front-door (it is missing hosts that are joining)",
		"restart kube-apiserver (it is missing hosts that are joining)")
	c.probed(t)
	if after, want := c.units(t, "cp1", "w1"), c.grown(t, before, "cp1", "cp2", "cp3"); after != want {
		t.Errorf("of the hosts that were found more than the lists of servers was changed:\n%s", difference(want, after))
	}
	run(t, c.dir, "status", "-f", c.File).want(t, 0).says(t, "3 of 3 API servers respond", "tolerates the loss of any one host")
}

// testReplaceUnits replaces the first control plane node after it has lost power.
func testReplaceUnits(t *testing.T, c *cluster) {
	image, workers := c.on(t, "w1", printPauseImage), c.workers()
	conf := c.on(t, "cp1", "cat /root/.kube/config") // a personal file, which quorate does not copy
	c.pipe(t, "cp2", conf, "mkdir -p /root/.kube; cat >/root/.kube/config")
	c.power(t, "cp1", false)
	eventually(t, "the API answers", func() error { _, err := c.try(t.Context(), "cp2", handKubectl, "get", "nodes"); return err })
	c.on(t, "cp2", handKubectl, "create", "deployment", "after", "--image="+image, fmt.Sprint("--replicas=", len(workers)))
	c.runs(t, "cp2", "after", len(workers), workers...)

	t.Log("another one takes its place")
	c.leaves(t, "cp1")
	c.joins(t, "cp4", spec.RoleControlPlane)
	c.apply(t).want(t, 1).says(t, "waiting for unreachable hosts") // the dead host's cleanup is not verified
	run(t, c.dir, "status", "-f", c.File).says(t, "3 of 3 API servers respond", "tolerates the loss of any one host")

	t.Log("it comes back and is cleaned, and hosts that joined leave")
	c.power(t, "cp1", true)
	c.leaves(t, "w2")
	c.leaves(t, "cp2")
	c.converge(t)
	for _, h := range []string{"cp1", "cp2", "w2"} {
		c.hasNone(t, h, `ss -Hltn | awk '$4 ~ /:(6443|2379|2380|8443|10250)$/'; ls -d /etc/quorate 2>/dev/null || true
systemctl list-unit-files 'kube*.service' --no-legend; grep -rl -- 'PRIVATE KEY-' /etc/kubernetes || true`)
	}
	if names := c.on(t, "w1", `cat /data/k8s/kube-nginx/kube-nginx.conf`); strings.Contains(names, c.address(t, "cp1")+":") {
		t.Errorf("w1 is still led to cp1:\n%s", names)
	}
}

// testConvertUnitsSharedPort grows and repairs a cluster with a renamed nginx that has the API server's port on loopback.
func testConvertUnitsSharedPort(t *testing.T, c *cluster) {
	t.Setenv("SHARED_PORT", "yes")
	adoptSmallUnits(t, c)
	testGrowUnits(t, c)
	testReplaceUnits(t, c)
}

// testConvertUnitsCAKey joins a control plane node while the CA key exists only on the operator's machine. No host may get the key.
func testConvertUnitsCAKey(t *testing.T, c *cluster) {
	dir := filepath.Join(c.dir, "cfssl")
	t.Setenv("DIR", dir)
	t.Setenv("CA_KEY", "no")
	c.foreign(t, "binary.sh", "cp1")
	c.runAdopt(t, "--name", "prod").want(t, 0).says(t, "was found on no host", "--ca-key")
	r := c.runAdopt(t, "--name", "prod", "--ca-key", filepath.Join(dir, "pki", "ca-key.pem")).want(t, 0)
	c.useFile(t, "prod.yaml", r.out)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.on(t, "cp1", "journalctl -q --no-pager -u kube-controller-manager | grep -v ' I[0-9]' | tail -n 20 | cut -c1-300"))
		}
	})
	c.settles(t) // its controllers keep restarting until the API server is ready
	// Make the binaries unique, so that they must be copied from host to host.
	c.on(t, "cp1", `cd /opt/k8s/bin && for f in *; do cp -p "$f" "$f.new" && echo >>"$f.new" && mv -f "$f.new" "$f" || exit; done`)
	c.joins(t, "cp2", spec.RoleControlPlane)
	c.probed(t)
	run(t, c.dir, "status", "-f", c.File).want(t, 0).says(t, "2 of 2 API servers respond")
	const sums = `cd /opt/k8s/bin && sha256sum *`
	if is, was := c.on(t, "cp2", sums), c.on(t, "cp1", sums); is != was {
		t.Errorf("cp2 has other programs:\n%s", difference(was, is))
	}
	for _, h := range []string{"cp1", "cp2"} {
		c.hasNone(t, h, `find / -xdev -name 'ca-key.pem*' -o -xdev -name 'ca.key*'`)
	}
	c.renews(t, filepath.Join(dir, "pki"))
	if kept := c.on(t, "cp1", handKubectl, "-n", "kube-system", "get", "cm", "quorate-cluster", "-o", "yaml"); strings.Contains(kept, "caKeyFile") {
		t.Errorf("where the key lies is in the cluster:\n%s", kept)
	}
}

// renews makes the certificates of an API server and a scheduler expire soon, and checks that apply renews them.
func (c *cluster) renews(t *testing.T, pki string) {
	t.Helper()
	t.Log("certificates end soon")
	const cert, conf = "/etc/kubernetes/cert/kubernetes.pem", "/etc/kubernetes/kube-scheduler.kubeconfig"
	c.pipe(t, "cp1", aged(t, pki, c.on(t, "cp1", "cat "+cert)), "cat >"+cert)
	held := c.on(t, "cp2", `sed -n 's/^ *client-certificate-data: //p' `+conf+` | base64 -d`)
	c.on(t, "cp2", `sed -i "s,\(client-certificate-data: \).*,\1$1," `+conf, base64.StdEncoding.EncodeToString([]byte(aged(t, pki, held))))
	c.plan(t).want(t, 2).says(t, "kubernetes.pem: expires in 5 days", "kube-scheduler.kubeconfig: expires in 5 days")
	scheduler := c.on(t, "cp2", "pidof kube-scheduler")
	c.probed(t)
	for _, h := range []string{"cp1", "cp2"} { // check what clients see
		c.on(t, h, `openssl s_client -connect "$1:6443" </dev/null 2>/dev/null | openssl x509 -noout -checkend 8640000`, c.address(t, h))
	}
	if again := c.on(t, "cp2", "pidof kube-scheduler"); again == scheduler {
		t.Error("the scheduler of cp2 goes on with the old certificate")
	}
	was, is := held, c.on(t, "cp2", `sed -n 's/^ *client-certificate-data: //p' `+conf+` | base64 -d`)
	const subject = "openssl x509 -noout -subject -nameopt RFC2253"
	a, errA := c.feed(t.Context(), "cp2", was, subject)
	b, errB := c.feed(t.Context(), "cp2", is, subject)
	if errA != nil || errB != nil || a != b || was == is {
		t.Errorf("%v %v: %s became %s", errA, errB, a, b)
	}
}

// aged reissues a certificate so that it expires in five days.
func aged(t *testing.T, pki, text string) string {
	t.Helper()
	ca, err := tls.LoadX509KeyPair(filepath.Join(pki, "ca.pem"), filepath.Join(pki, "ca-key.pem"))
	if err != nil {
		t.Fatal(err)
	}
	old := pkitest.Parse(t, []byte(text))
	old.NotBefore, old.NotAfter = time.Now().AddDate(-1, 0, 0), time.Now().Add(5*24*time.Hour)
	return string(pkitest.Sign(t, old, ca.Leaf, ca.PrivateKey))
}

// units returns the hosts' unit files and nginx configuration, and checksums of /etc/kubernetes.
func (c *cluster) units(t *testing.T, hosts ...string) string {
	t.Helper()
	var b strings.Builder
	for _, h := range hosts {
		b.WriteString(c.on(t, h, `cat /etc/systemd/system/*.service /data/k8s/kube-nginx/kube-nginx.conf
find /etc/kubernetes -type f -exec sha256sum {} + | sort`) + "\n")
	}
	return b.String()
}

// grown returns the output of units as it should be after more hosts were added to the server lists that name first.
func (c *cluster) grown(t *testing.T, files, first string, more ...string) string {
	t.Helper()
	etcd, initial, doors := "", "", ""
	for _, h := range more {
		a := c.address(t, h)
		etcd += ",https://" + a + ":2379"
		initial += "," + a + "=https://" + a + ":2380"
		doors += "      server " + a + ":6443 max_fails=3 fail_timeout=30s;\n"
	}
	a := c.address(t, first)
	servers, members := "--etcd-servers=https://"+a+":2379", "--initial-cluster="+a+"=https://"+a+":2380"
	door := "      server " + a + ":6443 max_fails=3 fail_timeout=30s;\n"
	return strings.NewReplacer(servers, servers+etcd, members, members+initial, door, door+doors,
		"--initial-cluster-state=new", "--initial-cluster-state=existing").Replace(files)
}

// runs waits until a Deployment has this many running pods, with at least one on each of the given hosts.
func (c *cluster) runs(t *testing.T, through, name string, pods int, on ...string) {
	t.Helper()
	eventually(t, name+" runs", func() error {
		got, err := c.try(t.Context(), through, handKubectl, "get", "pods", "-l", "app="+name, "--field-selector=status.phase=Running",
			"-o", "custom-columns=N:.spec.nodeName", "--no-headers")
		if err != nil {
			return err
		}
		for _, h := range on {
			if !strings.Contains(got, h) {
				return fmt.Errorf("none of its pods runs on %s: %q", h, got)
			}
		}
		if n := len(strings.Fields(got)); n < pods {
			return fmt.Errorf("%d of %d pods run", n, pods)
		}
		return nil
	})
}
