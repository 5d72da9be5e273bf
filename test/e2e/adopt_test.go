//go:build lab

package e2e

import (
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/pki/pkitest"
)

// testAdopt checks that adopting a kubeadm cluster changes nothing, and that its first plan is empty. It then adds a name to the API
// server's certificate.
func testAdopt(t *testing.T, c *cluster) {
	before, objects := c.untouched(t), c.objects(t)
	r := c.runAdopt(t, "--name", "prod", "--verbose", "--report", "report.txt").want(t, 0)
	r.says(t, "Nothing was changed", "endpoint: none", "--event-ttl=2h (in kubeadm's configuration)", "mounts /etc/kubernetes/extra",
		"k8s.example.com", "RSA-2048", "cp1: /etc/cni/net.d/10-bridge.conflist", "w1: /etc/pod-routes.sh", "no bootstrap token is valid")
	if after := c.untouched(t); after != before {
		t.Errorf("the hosts were changed:\n%s", difference(before, after))
	}
	if after := c.objects(t); after != objects {
		t.Errorf("the cluster was changed:\n%s", difference(objects, after))
	}
	c.useFile(t, "cluster.yaml", r.out)
	file := c.load(t)
	if !slices.Equal(file.Spec.CertSANs, []string{"k8s.example.com", "203.0.113.7"}) || len(file.Spec.Hosts) != 2 ||
		!slices.Equal(file.Spec.Adopted.Hosts, []string{"cp1", "w1"}) {
		t.Errorf("%+v", file.Spec)
	}
	c.nothingToDo(t)
	run(t, c.dir, "status", "-f", "cluster.yaml").want(t, 0).says(t, "matches the file", "losing cp1 stops etcd", "no marker file")
	run(t, c.dir, "etcd", "status", "-f", "cluster.yaml").want(t, 0).says(t, "cp1")
	if after := c.untouched(t); after != before {
		t.Errorf("plan or status changed the hosts:\n%s", difference(before, after))
	}

	c.recordLayout(t, "kubeadm")

	t.Log("one more name in the certificate")
	c.edit(t, func(f *spec.Cluster) { f.Spec.CertSANs = append(f.Spec.CertSANs, "api.prod.example.com") })
	c.plan(t).want(t, 2).says(t, "write the cluster marker file", "issue certificates", "lacks SAN api.prod.example.com")
	c.converge(t)
	served := c.servedCertificate(t, "cp1")
	for _, name := range []string{"k8s.example.com", "api.prod.example.com", "kubernetes.default.svc"} {
		if !slices.Contains(served.DNSNames, name) {
			t.Errorf("%s is not in the served certificate, which has %s", name, served.DNSNames)
		}
	}
	if got := c.byHand(t, "-n", "kube-system", "get", "cm", "kubeadm-config", "-o", "yaml"); !strings.Contains(got, "api.prod.example.com") ||
		!strings.Contains(got, "event-ttl") {
		t.Errorf("kubeadm's configuration:\n%s", got)
	}
	c.byHand(t, "rollout", "status", "deployment/web", "--timeout=60s")
	if snap := run(t, c.dir, "etcd", "snapshot", "save", "-f", "cluster.yaml").want(t, 0).out; !strings.Contains(snap, ".db") {
		t.Errorf("snapshot: %s", snap)
	}
}

// testAdoptGrow gives an adopted single-node control plane an endpoint, node-local load balancers and a second node.
func testAdoptGrow(t *testing.T, c *cluster) { c.growsTo(t, "cp1", "cp2") }

// growsTo takes the names of all control plane nodes, starting with cp1 and cp2.
func (c *cluster) growsTo(t *testing.T, controlPlanes ...string) {
	endpoint := c.inventory.Spec.ControlPlaneEndpoint
	c.growsBehindBuiltin(t)
	for _, h := range controlPlanes[2:] {
		c.joins(t, h, spec.RoleControlPlane)
	}
	c.probed(t)
	c.voters(t, controlPlanes...)
	c.networked(t, append(controlPlanes, "w1")...)
	if got := c.on(t, "w1", `grep server: /etc/kubernetes/kubelet.conf`); !strings.HasSuffix(got, "https://"+endpoint) {
		t.Errorf("w1 uses %s", got)
	}
	c.on(t, "cp2", `grep -e --event-ttl=2h /etc/kubernetes/manifests/kube-apiserver.yaml &&
kubectl --kubeconfig=/etc/kubernetes/admin.conf --server="https://$1:6443" rollout status deployment/web --timeout=180s`, c.address(t, "cp2"))
}

// growsBehindBuiltin adds an endpoint, quorate-lb and the control plane node cp2 to the file.
func (c *cluster) growsBehindBuiltin(t *testing.T) {
	t.Helper()
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.ControlPlaneEndpoint, f.Spec.LoadBalancer = c.inventory.Spec.ControlPlaneEndpoint, spec.LoadBalancer{Kind: spec.BuiltinBalancer}
	})
	c.joins(t, "cp2", spec.RoleControlPlane)
}

// foreign runs a script from test/foreign on the lab.
func (c *cluster) foreign(t *testing.T, script string, hosts ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "bash", append([]string{filepath.Join("..", "foreign", script), c.Name}, hosts...)...)
	cmd.Env = append(os.Environ(), "QUORATE="+program, "KUBERNETES="+strings.TrimPrefix(kubernetes, "v"))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// byHand runs cp1's own kubectl with kubeadm's admin.conf, as an administrator would.
func (c *cluster) byHand(t *testing.T, args ...string) string {
	t.Helper()
	return c.on(t, "cp1", `kubectl --kubeconfig=/etc/kubernetes/admin.conf --cache-dir=/run/e2e/cache "$@"`, args...)
}

// untouched returns the host state that read-only commands must not change: files with their timestamps and contents, and the cluster's
// processes. It leaves out what the cluster itself writes, such as etcd's data, logs and containers.
func (c *cluster) untouched(t *testing.T) string {
	t.Helper()
	var b strings.Builder
	for _, h := range c.of("") {
		b.WriteString(h + ":\n" + c.on(t, h, `cd / && find etc usr opt root home srv var/spool var/lib/cni/bin var/lib/kubelet/pki var/lib/kubelet/config.yaml \
	var/lib/kubelet/kubeadm-flags.env -xdev -printf '%p %T@ %C@ %s %m %u %l\n' 2>/dev/null | sort
find etc root -xdev -type f -exec sha256sum {} + | sort
ls -d run/quorate var/lib/quorate 2>/dev/null
for n in kubelet containerd etcd kube-apiserver kube-controller-manager kube-scheduler kube-proxy; do
	for p in $(pidof "$n"); do echo "$n $p $(sed 's/.*) //' /proc/$p/stat | cut -d' ' -f20)"; done; done | sort`) + "\n")
	}
	return b.String()
}

// objects lists the cluster's objects with their resource versions, except for kinds that change by themselves.
func (c *cluster) objects(t *testing.T) string {
	t.Helper()
	return c.byHand(t, "get", "cm,secret,sa,svc,deploy,ds,rs,role,rolebinding,clusterrole,clusterrolebinding,apiservice,ns", "-A", "--no-headers",
		"-o", "custom-columns=K:.kind,N:.metadata.namespace,M:.metadata.name,R:.metadata.resourceVersion")
}

// difference returns the lines that only one of two texts has.
func difference(before, after string) string {
	var b strings.Builder
	old, fresh := strings.Split(before, "\n"), strings.Split(after, "\n")
	for _, l := range old {
		if !slices.Contains(fresh, l) {
			b.WriteString("- " + l + "\n")
		}
	}
	for _, l := range fresh {
		if !slices.Contains(old, l) {
			b.WriteString("+ " + l + "\n")
		}
	}
	return b.String()
}

// servedCertificate returns the serving certificate of a host's API server.
func (c *cluster) servedCertificate(t *testing.T, host string) *x509.Certificate {
	t.Helper()
	return pkitest.Parse(t, []byte(c.on(t, host, `openssl s_client -connect 127.0.0.1:6443 </dev/null 2>/dev/null | openssl x509`)))
}
