//go:build lab

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/engine"
)

// testAdoptChange adds a worker to an adopted cluster with one control plane node, then an endpoint, load balancers and two more control
// plane nodes. Adopted hosts must change only as far as that requires. The first control plane node then dies, is replaced, and is
// cleaned up when it returns. Finally, the adopted worker is removed while it is running.
func testAdoptChange(t *testing.T, c *cluster) {
	endpoint := c.adopted(t, "", "cp1", "w1")

	t.Log("a worker joins")
	c.joins(t, "w2", spec.RoleWorker)
	c.converge(t)
	c.networked(t, "cp1", "w1", "w2")

	t.Log("an endpoint and two more control planes")
	etc := c.etc(t, "cp1", "w1")
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.ControlPlaneEndpoint, f.Spec.LoadBalancer = endpoint, spec.LoadBalancer{Kind: spec.NginxBalancer}
	})
	c.joins(t, "cp2", spec.RoleControlPlane)
	c.joins(t, "cp3", spec.RoleControlPlane)
	c.plan(t).want(t, 2).says(t, "point admin.conf to the endpoint", "point the kubelet to the endpoint", "restart the kube-proxy pod")
	c.converge(t)
	c.voters(t, "cp1", "cp2", "cp3")
	c.networked(t, "cp1", "cp2", "cp3", "w1", "w2")
	for host, changed := range etc() {
		for _, file := range changed {
			switch strings.TrimSuffix(file, "-") {
			case "passwd", "group", "shadow", "gshadow": // the load balancer's user was added
				continue
			}
			if !slices.Contains([]string{"hosts", "kubernetes/admin.conf", "kubernetes/super-admin.conf", "kubernetes/kubelet.conf",
				"kubernetes/pki/apiserver.crt", "kubernetes/pki/apiserver.key", "pod-routes.sh", "resolv.conf"}, file) {
				t.Errorf("%s: /etc/%s was changed", host, file)
			}
		}
	}
	for _, h := range []string{"cp1", "cp2", "cp3"} {
		if got := c.on(t, h, `cat /etc/kubernetes/manifests/kube-apiserver.yaml`); !strings.Contains(got, "--event-ttl=2h") ||
			!strings.Contains(got, "path: /etc/kubernetes/extra") {
			t.Errorf("%s: the cluster's own flag or mount is not in\n%s", h, got)
		}
	}
	config := c.byHand(t, "-n", "kube-system", "get", "cm", "kubeadm-config", "-o", "yaml")
	if !strings.Contains(config, "controlPlaneEndpoint: "+endpoint) || !strings.Contains(config, "k8s.example.com") {
		t.Errorf("kubeadm's configuration:\n%s", config)
	}

	c.replaced(t)
}

// replaced removes the adopted hosts in testAdoptChange: the control plane node after it has died, and the worker while it is running.
func (c *cluster) replaced(t *testing.T) {
	t.Helper()
	t.Log("the first control plane is dead")
	c.power(t, "cp1", false)
	c.on(t, "cp2", `export KUBECONFIG=/etc/kubernetes/admin.conf
for i in $(seq 60); do kubectl get --raw /readyz >/dev/null 2>&1 && break; sleep 1; done
kubectl create deployment after --image="$(kubectl get deployment web -o jsonpath='{..image}')" --replicas=2 && kubectl rollout status deployment/after --timeout=240s`)

	t.Log("another takes its place, and quorate is killed meanwhile")
	c.leaves(t, "cp1")
	c.joins(t, "cp4", spec.RoleControlPlane)
	r := c.begin(t)
	if !r.until(func(ev engine.Event) bool { return ev.Kind == engine.StepRun && ev.Step.Kind == "promote" }) {
		t.Fatalf("nobody got a vote: exit %d\n%s", r.end(), r.err.String())
	}
	r.kill()
	r.end()
	c.apply(t).want(t, 1).says(t, "cp1") // it is tracked until its cleanup is verified
	c.voters(t, "cp2", "cp3", "cp4")
	c.networked(t, "cp2", "cp3", "cp4", "w1", "w2")
	for _, h := range []string{"cp2", "cp3", "cp4", "w1", "w2"} {
		if at := c.on(t, h, `grep -rlFw -e "$1" /etc/hosts /etc/quorate || true`, c.address(t, "cp1")); at != "" {
			t.Errorf("%s still names cp1 in %s", h, at)
		}
	}
	c.on(t, "cp2", `kubectl --kubeconfig=/etc/kubernetes/admin.conf rollout restart deployment/after >/dev/null
kubectl --kubeconfig=/etc/kubernetes/admin.conf rollout status deployment/after --timeout=240s`)

	t.Log("the dead one is back")
	c.power(t, "cp1", true)
	c.awaitScript(t, "cp1 says that its etcd is out", "cp1",
		`grep -rqs 'has been removed from the cluster\|server is stopping' /var/log/pods/kube-system_etcd-*`)
	c.converge(t)
	c.voters(t, "cp2", "cp3", "cp4")

	t.Log("the worker that was found leaves")
	c.leaves(t, "w1")
	c.converge(t)
	for _, h := range []string{"cp1", "w1"} {
		c.hasNone(t, h, foundLeftovers)
		c.on(t, h, `test -f /etc/kubernetes/extra/README && test -f /etc/cni/net.d/10-bridge.conflist &&
systemctl is-active -q containerd pod-routes`)
	}
}

// foundLeftovers prints anything of the cluster that remains on a removed adopted host. The directory programs has the binaries that an
// upgrade has replaced, whose code contains the words by which keys are found.
const foundLeftovers = `cd /etc/kubernetes && ls -d *.conf pki manifests /etc/quorate /var/lib/etcd/member /var/lib/kubelet/* 2>/dev/null || true
crictl pods -q; systemctl is-active kubelet kube-nginx | grep -x active || true; nft list tables | grep -w kube-proxy || true
grep -rlE --exclude-dir=programs 'PRIVATE KEY|client-key-data' /etc/kubernetes /var/lib/quorate 2>/dev/null || true
grep quorate /etc/hosts || true; ss -Hltn | awk '$4 ~ /:(6443|2379|2380|10250|8443)$/'`

// testAdoptEndpoint joins a control plane node and a worker to an adopted cluster through its existing endpoint.
func testAdoptEndpoint(t *testing.T, c *cluster) {
	c.adopted(t, "api.example.com:6443", "cp1", "w1")
	for _, h := range []string{"cp2", "w2"} { // in place of the owner's DNS
		c.on(t, h, `echo "$1 api.example.com" >>/etc/hosts`, c.address(t, "cp1"))
	}
	c.joins(t, "cp2", spec.RoleControlPlane)
	c.joins(t, "w2", spec.RoleWorker)
	c.converge(t)
	c.voters(t, "cp1", "cp2")
	c.networked(t, "cp1", "cp2", "w1", "w2")
	if got := c.on(t, "w2", `grep server: /etc/kubernetes/kubelet.conf`); !strings.HasSuffix(got, "https://api.example.com:6443") {
		t.Errorf("w2 uses %s", got)
	}
	c.leaves(t, "w2")
	c.converge(t)

	t.Log("the worker that was found becomes a control plane in place")
	c.on(t, "w1", `rm -r /etc/kubernetes/extra`) // a control plane node needs it
	c.edit(t, func(f *spec.Cluster) {
		for i := range f.Spec.Hosts {
			if h := &f.Spec.Hosts[i]; h.Name == "w1" {
				h.Roles = []string{spec.RoleControlPlane, spec.RoleWorker}
			}
		}
	})
	c.plan(t).want(t, 2).says(t, "add as etcd learner")
	c.converge(t)
	c.voters(t, "cp1", "cp2", "w1")
	c.on(t, "w1", `kubectl --kubeconfig=/etc/kubernetes/admin.conf --server="https://$1:6443" get nodes
test -f /etc/kubernetes/extra/README && grep -e '--event-ttl=2h' /etc/kubernetes/manifests/kube-apiserver.yaml`, c.address(t, "w1"))

	t.Log("the endpoint is still the address of cp1")
	c.record(t, "endpoint at one node")
	c.roll(t, "cp1", "--reboot", "always").want(t, 3).says(t, "clients of the endpoint api.example.com:6443 will be cut off", "--accept-outage")
}

// adopted creates a cluster with plain kubeadm on the given hosts, and adopts it. It returns the endpoint from the lab's original file.
func (c *cluster) adopted(t *testing.T, endpoint string, hosts ...string) (own string) {
	t.Helper()
	file := c.load(t)
	t.Setenv("ENDPOINT", endpoint)
	c.foreign(t, "kubeadm.sh", hosts...)
	c.adopt(t)
	return file.Spec.ControlPlaneEndpoint
}

// adopt writes the cluster file with quorate adopt.
func (c *cluster) adopt(t *testing.T) {
	t.Helper()
	r := c.runAdopt(t, "--name", "prod").want(t, 0)
	c.useFile(t, "cluster.yaml", r.out)
	c.plan(t).want(t, 0).says(t, "nothing to do")
}

// voters waits until etcd has exactly these voters, according to cp2, which quorate joined.
func (c *cluster) voters(t *testing.T, want ...string) {
	t.Helper()
	eventually(t, "etcd's members are "+strings.Join(want, ", "), func() error {
		voters, learners, _, err := c.members(t, "cp2")
		if err == nil && (!same(voters, want) || len(learners) > 0) {
			err = fmt.Errorf("voters %v, learners %v", voters, learners)
		}
		return err
	})
}

func (c *cluster) joins(t *testing.T, host, role string) {
	t.Helper()
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Hosts = append(f.Spec.Hosts, spec.Host{Name: host, Address: c.address(t, host), Roles: []string{role}})
	})
}

func (c *cluster) leaves(t *testing.T, host string) {
	t.Helper()
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Hosts = slices.DeleteFunc(f.Spec.Hosts, func(h spec.Host) bool { return h.Name == host })
	})
}

// networked sets up the unmanaged pod network on the hosts, as its owner would, and waits until all nodes are Ready.
func (c *cluster) networked(t *testing.T, hosts ...string) {
	t.Helper()
	c.foreign(t, "network.sh", hosts...)
	c.on(t, hosts[0], `kubectl --kubeconfig=/etc/kubernetes/admin.conf wait --for=condition=Ready node --all --timeout=180s >/dev/null`)
}

// etc records checksums of /etc on the hosts. The returned function lists the files that were changed or removed since.
func (c *cluster) etc(t *testing.T, hosts ...string) func() map[string][]string {
	t.Helper()
	for _, h := range hosts {
		c.on(t, h, `cd /etc && find . -xdev -type f -exec sha256sum {} + >/root/etc.sums`)
	}
	return func() map[string][]string {
		out := map[string][]string{}
		for _, h := range hosts {
			said := c.on(t, h, `cd /etc && sha256sum -c --quiet /root/etc.sums 2>/dev/null | sed -n 's/^\.\/\(.*\): FAILED.*/\1/p'`)
			out[h] = strings.Fields(said)
		}
		return out
	}
}
