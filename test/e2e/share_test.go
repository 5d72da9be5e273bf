//go:build lab

package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/testenv"
)

func (c *cluster) addSAN(t *testing.T, name string) {
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.CertSANs = append(f.Spec.CertSANs, name)
		f.Spec.Network.ProxyMode = "" // edit would write the default into every copy, which is a second edit
	})
}

// testSharedFile works on one cluster with several copies of its file.
func testSharedFile(t *testing.T, c *cluster) {
	ann, original := c.File, string(testenv.ReadFile(t, c.File))
	bob := testenv.WriteFile(t, filepath.Join(c.dir, "bob.yaml"), original, 0o644)
	c.addSAN(t, "ann.example.com")
	c.converge(t)

	c.File = bob
	c.apply(t).want(t, 3).says(t, "applied from", "removes spec.certSANs[ann.example.com]", "last modified before")
	c.addSAN(t, "bob.example.com")
	c.apply(t).want(t, 3).says(t, "ann.example.com", "edits of its own", "--accept-revert")
	run(t, c.dir, "status", "-f", bob).says(t, "an older copy")
	c.apply(t, "--accept-revert").want(t, 0).says(t, "note: this file would revert")
	c.File = ann
	c.plan(t).want(t, 3).says(t, "bob.yaml")

	c.useFile(t, "checkout.yaml", original) // the current file without Bob's line
	c.converge(t)
	c.useFile(t, filepath.Base(ann), original)
	c.nothingToDo(t)
}

// testLeave removes quorate from an adopted kubeadm cluster, reboots it, and adopts it again.
func testLeave(t *testing.T, c *cluster) {
	leave := func(args ...string) result { return run(t, c.dir, append([]string{"leave", "-f", c.File}, args...)...) }
	c.edit(t, func(f *spec.Cluster) { f.Spec.Keep = &spec.Keep{} })
	c.converge(t)
	c.on(t, "cp1", "mkdir -p /var/lib/quorate/snapshots; echo data >/var/lib/quorate/snapshots/mine")
	c.on(t, "cp1", "ln -s /opt/quorate/quorate /usr/local/bin/q")
	leave("--yes").want(t, 3).says(t, "/usr/local/bin/q is a link")
	c.on(t, "cp1", "rm /usr/local/bin/q")
	leave().want(t, 3).says(t, "quorate-keep.timer", "ConfigMap kube-system/quorate-cluster", "no answer")
	c.nothingToDo(t)

	c.byHand(t, "-n", "kube-system", "delete", "configmap", "quorate-addons") // as after a kill
	c.on(t, "cp1", "systemctl stop quorate-keep.timer quorate-keep.service")  // a run of the timer would hold the lock
	leave("--yes").want(t, 0)
	leave("--yes").want(t, 0).says(t, "nothing to remove")
	if objects := c.objects(t); strings.Contains(objects, "quorate") {
		t.Errorf("objects are left:\n%s", objects)
	}
	for _, h := range c.load(t).Spec.Hosts {
		if left := c.on(t, h.Name, "find /etc /opt -name '*quorate*' ! -name '*quorate-lab*'"); left != "" {
			t.Errorf("%s still has:\n%s", h.Name, left)
		}
		c.power(t, h.Name, false)
		c.power(t, h.Name, true)
	}
	c.on(t, "cp1", "test -s /var/lib/quorate/snapshots/mine")
	c.edit(t, func(f *spec.Cluster) { f.Spec.Keep = nil })
	c.settles(t)
	c.adopt(t)
	c.nothingToDo(t)
}
