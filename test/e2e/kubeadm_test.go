//go:build lab

package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

// testKubeadm creates a kubeadm-flavour cluster, and checks that kubeadm can be run on it manually and that quorate continues from the
// result.
func testKubeadm(t *testing.T, c *cluster) {
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Kubernetes.Flavour = spec.FlavourKubeadm
		w := &f.Spec.Hosts[len(f.Spec.Hosts)-1]
		w.Labels, w.Taints = map[string]string{"example.com/rack": "r1"}, []spec.Taint{{Key: "slow", Effect: "PreferNoSchedule"}}
	})
	c.converge(t)
	c.apply(t).want(t, 0).says(t, "nothing to do")
	c.recordLayout(t, "created kubeadm")
	c.oneEtcd(t, c.controlPlanes()...)
	for _, h := range c.controlPlanes() {
		const want = "etcd.yaml\nkube-apiserver.yaml\nkube-controller-manager.yaml\nkube-scheduler.yaml"
		if got := c.on(t, h, `ls /etc/kubernetes/manifests`); got != want {
			t.Errorf("%s: the manifests are\n%s", h, got)
		}
	}
	for _, s := range []struct {
		name string
		test func(*testing.T, *cluster)
	}{{"settings", settings}, {"access", access}, {"by hand", byHand}} {
		if t.Run(s.name, func(t *testing.T) { s.test(t, c) }); t.Failed() {
			return
		}
	}

	t.Log("manifest, certificate and kubeconfig are gone")
	c.on(t, "cp2", `rm /etc/kubernetes/manifests/kube-scheduler.yaml /etc/kubernetes/pki/apiserver.crt /etc/kubernetes/admin.conf`)
	c.converge(t)
}

func testKubeadmAndShrink(t *testing.T, c *cluster) {
	testKubeadm(t, c)
	testKubeadmShrink(t, c)
}

// testKubeadmShrink goes from three control plane nodes to one, and then resets the cluster.
func testKubeadmShrink(t *testing.T, c *cluster) {
	c.only(t, "cp1", "w1")
	c.converge(t)
	c.oneEtcd(t, "cp1")
	c.cleaned(t, "cp2", "cp3")
	c.livesOn(t)
	run(t, c.dir, "reset", "--yes", "-f", c.File).want(t, 0)
	c.noTimer(t)
	for _, h := range []string{"cp1", "w1"} {
		c.hasNone(t, h, leftovers+"; ls /usr/local/bin")
	}
}

// livesOn installs the timer on a single control plane node, and has doctor diagnose faults on its worker.
func (c *cluster) livesOn(t *testing.T) {
	c.edit(t, func(f *spec.Cluster) { f.Spec.Keep = &spec.Keep{} })
	c.apply(t, "--accept-outage").want(t, 0)
	c.servicesWork(t)
	c.on(t, "cp1", `KUBECONFIG=/etc/kubernetes/admin.conf kubeadm upgrade plan "$(kubeadm version -o short)" 2>&1`)
	c.keepsCertificates(t)
	for _, name := range []string{"full disk", "runtime blocks", "comma list"} {
		c.ails(t, name, "w1")
	}
}

// testKubeadmRecover makes a kubeadm-flavour cluster lose etcd's quorum, and recovers it from a member's data and then from a snapshot.
func testKubeadmRecover(t *testing.T, c *cluster) {
	testRecover(t, c)

	snap := strings.TrimSpace(run(t, c.dir, "etcd", "snapshot", "save", "-f", filepath.Base(c.File)).want(t, 0).out)
	c.kubectl(t, "cp1", "create", "configmap", "later", "--from-literal=a=b")
	run(t, c.dir, "etcd", "restore", snap, "--yes", "-f", filepath.Base(c.File)).want(t, 0).says(t, "etcd is back")
	c.converge(t)
	c.oneEtcd(t, "cp1", "cp2", "cp3")
	for _, h := range c.controlPlanes() {
		c.holds(t, h, "kept", "hidden", "after", "last")
		if list := c.kubectl(t, h, "--server=https://127.0.0.1:6443", "get", "configmaps", "-o", "name"); strings.Contains(list, "later") {
			t.Errorf("%s still has what came after the snapshot:\n%s", h, list)
		}
	}
	c.nodesReady(t, "cp1", c.of("")...)
}
