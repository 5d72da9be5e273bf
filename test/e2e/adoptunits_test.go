//go:build lab

package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	handmade "quorate.dev/quorate/internal/ops/adopt/units"
)

// testAdoptUnits adopts a cluster with hand-written units from one of its hosts. That must change nothing, and the first plan must be
// empty. It then removes two of the three control plane nodes under traffic; on the remaining hosts, only references to them may change.
func testAdoptUnits(t *testing.T, c *cluster) {
	c.foreign(t, "binary.sh")
	for _, host := range c.of("") { // a kubelet or controller manager would create this some seconds after its start
		c.on(t, host, `mkdir -p /usr/libexec/kubernetes/kubelet-plugins/volume/exec`)
	}
	before := c.untouched(t)
	r := c.runAdopt(t, "--name", "prod").want(t, 0)
	r.says(t, "unit kube-etcd, active, enabled", "cp2: --advertise-address="+c.address(t, "cp2"), "anonymous requests are refused",
		"/etc/kubernetes/cert/kubernetes.pem: CN=kubernetes,OU=System,O=k8s,L=ShangHai,ST=Shang Hai,C=CN")
	c.useFile(t, "prod.yaml", r.out)
	var got struct {
		File string
		handmade.Report
	}
	if err := json.Unmarshal([]byte(c.runAdopt(t, "--name", "prod", "-o", "json").want(t, 0).out), &got); err != nil {
		t.Fatal(err)
	}
	if len(got.Hosts) != 4 || !got.Supported || got.File != r.out {
		t.Errorf("%+v", got)
	}
	c.plan(t).want(t, 0).says(t, "nothing to do")
	run(t, c.dir, "status", "-f", c.File).want(t, 0).says(t, "matches the file", "3 of 3 API servers respond",
		"tolerates the loss of any one host")
	run(t, c.dir, "etcd", "members", "-f", c.File).want(t, 0).says(t, "cp1", "cp2", "cp3")
	if after := c.untouched(t); after != before {
		t.Errorf("the hosts were changed:\n%s", difference(before, after))
	}
	c.recordLayout(t, "units")
	run(t, c.dir, "etcd", "snapshot", "save", "-f", c.File).want(t, 0)
	c.usesHandmade(t, "cp1")
	c.shrinksHandmade(t, c.on(t, "w1", `/opt/k8s/bin/ctr -n k8s.io images ls -q | grep /pause: | head -n 1`))
}

// handKubectl runs the kubectl of a cluster with hand-written units.
const handKubectl = `/opt/k8s/bin/kubectl --cache-dir=/run/e2e/cache "$@"`

// usesHandmade queries the cluster with a kubeconfig that quorate issued.
func (c *cluster) usesHandmade(t *testing.T, through string) {
	t.Helper()
	conf := run(t, c.dir, "kubeconfig", "-f", c.File).want(t, 0).out
	if got, err := c.feed(t.Context(), through, conf, `cat >/run/own.conf; /opt/k8s/bin/kubectl --kubeconfig=/run/own.conf get nodes -o name`); err != nil ||
		got != "node/w1" {
		t.Errorf("%v: %s", err, got)
	}
}

// shrinksHandmade removes two of three control plane nodes.
func (c *cluster) shrinksHandmade(t *testing.T, image string) {
	t.Helper()
	c.on(t, "cp1", handKubectl, "create", "deployment", "web", "--image="+image)
	files := map[string]string{}
	const named = `cat /etc/systemd/system/kube-*.service /data/k8s/kube-nginx/kube-nginx.conf`
	for _, h := range []string{"cp1", "w1"} {
		files[h] = c.on(t, h, named)
	}
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Hosts = slices.DeleteFunc(f.Spec.Hosts, func(h spec.Host) bool { return h.Name == "cp2" || h.Name == "cp3" })
	})
	c.plan(t).want(t, 2).says(t, "restart kube-apiserver (it lists hosts that are leaving)",
		"reload front-door (it lists hosts that are leaving)")
	c.probed(t)
	for h, was := range files {
		for _, n := range []string{"cp2", "cp3"} {
			a := c.address(t, n)
			was = strings.NewReplacer(",https://"+a+":2379", "", ","+a+"=https://"+a+":2380", "",
				"      server "+a+":6443 max_fails=3 fail_timeout=30s;\n", "").Replace(was)
		}
		if is := c.on(t, h, named); is != was {
			t.Errorf("%s: more than the hosts that left was changed:\n%s", h, difference(was, is))
		}
	}
	run(t, c.dir, "status", "-f", c.File).want(t, 0).says(t, "1 of 1 API servers respond", "matches the file")
	for _, h := range []string{"cp2", "cp3"} {
		c.hasNone(t, h, `ss -Hltn | awk '$4 ~ /:(6443|2379|2380|8443)$/'; ls -d /etc/quorate /data/k8s/etcd/data/member 2>/dev/null || true
systemctl list-unit-files 'kube*' --no-legend; grep -rl -- 'PRIVATE KEY-' /etc/kubernetes || true`)
	}
	t.Log("a controller still works: a deleted pod comes back")
	pod := c.on(t, "cp1", handKubectl, "get", "pods", "-l", "app=web", "-o", "name")
	c.on(t, "cp1", handKubectl, "delete", pod, "--wait=false")
	eventually(t, "another pod runs", func() error {
		now, err := c.try(t.Context(), "cp1", handKubectl, "get", "pods", "-l", "app=web", "--field-selector=status.phase=Running", "-o", "name")
		if err == nil && (now == "" || strings.Contains(now, pod)) {
			err = fmt.Errorf("there is %q", now)
		}
		return err
	})
}
