//go:build lab

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/s3/s3test"
	"quorate.dev/quorate/internal/config/spec"
)

// testKeep installs the maintenance timer, checks each of its tasks, and removes it.
func testKeep(t *testing.T, c *cluster) {
	run(t, c.dir, "status", "-f", c.File).says(t, "keep: {}")
	c.edit(t, func(f *spec.Cluster) { f.Spec.Keep = &spec.Keep{TextfileFolder: textfiles} })
	if r := c.apply(t).want(t, 0).says(t, "install the maintenance timer", "risk: safe"); strings.Contains(r.out, "restart") {
		t.Errorf("something restarts for the timer:\n%s", r.out)
	}
	c.nothingToDo(t)
	t.Run("snapshots", c.keepsSnapshots)
	t.Run("certificates", c.keepsCertificates)
	t.Run("defragments", c.keepsEtcdSmall)
	t.Run("alerts", c.alerts)

	c.on(t, "w1", `systemctl disable --now quorate-keep.timer`)
	c.plan(t).want(t, 2).says(t, "disabled")
	c.edit(t, func(f *spec.Cluster) { f.Spec.Keep = nil })
	c.apply(t).want(t, 0).says(t, "remove the maintenance timer")
	c.noTimer(t)
}

// testKeepS3 checks that the timer uploads its snapshots to S3-compatible storage.
func testKeepS3(t *testing.T, c *cluster) {
	s3test.Weed(t) // before the first change
	c.edit(t, func(f *spec.Cluster) { f.Spec.Keep = &spec.Keep{} })
	c.apply(t).want(t, 0)
	c.keepsSnapshots(t)
	c.sendsSnapshots(t)
	c.edit(t, func(f *spec.Cluster) { f.Spec.Keep = nil })
	c.apply(t).want(t, 0)
	c.noTimer(t)
}

// testKeepAdopted checks that the timer also maintains an adopted kubeadm cluster.
func testKeepAdopted(t *testing.T, c *cluster) {
	c.adopted(t, "", "cp1")
	c.diagnosed(t, "", "")
	c.ails(t, "runtime stopped", "cp1")
	run(t, c.dir, "support", "--to", "s.tar.gz", "-f", c.File).want(t, 0)
	c.edit(t, func(f *spec.Cluster) { f.Spec.Keep = &spec.Keep{} })
	c.apply(t).want(t, 0).says(t, "risk: safe")
	c.keepsCertificates(t)
	run(t, c.dir, "etcd", "snapshot", "list", "-f", c.File).want(t, 0).says(t, "keep-prod")
}

// testKeepApart checks that the timer renews certificates and saves snapshots on a dedicated etcd host.
func testKeepApart(t *testing.T, c *cluster) {
	c.edit(t, func(f *spec.Cluster) { f.Spec.Keep = &spec.Keep{} })
	c.apply(t).want(t, 0)
	c.keepsCertificates(t)
	run(t, c.dir, "etcd", "snapshot", "list", "-f", c.File).want(t, 0).says(t, "keep-"+c.Name)
}

// testMachineYear advances a VM's clock by 400 days, and checks that it keeps serving without an apply.
func testMachineYear(t *testing.T, c *cluster) {
	c.edit(t, func(f *spec.Cluster) { f.Spec.Keep = &spec.Keep{} })
	c.apply(t).want(t, 0)
	for _, step := range []struct{ days, until string }{
		{"250", `openssl x509 -checkend 30000000 -in /etc/kubernetes/pki/apiserver.crt`},
		{"85", `openssl x509 -checkend 30000000 -in /var/lib/kubelet/pki/kubelet-client-current.pem`},
		{"65", `/opt/quorate/quorate keep && p=/var/lib/kubelet/pki/kubelet-client-current.pem &&
curl -fsS --cacert /etc/kubernetes/pki/ca.crt --cert $p \
https://127.0.0.1:6443/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/cp1 |
grep "renewTime.*$(date -u +%F)"`},
	} {
		// The kubelet waits for its own renewal on the monotonic clock, which cannot be set.
		c.on(t, "cp1", `timedatectl set-ntp false; date -s "+$1 days" && systemctl restart kubelet`, step.days)
		eventually(t, step.until, func() error {
			time.Sleep(3 * time.Second)
			_, err := c.try(t.Context(), "cp1", step.until)
			return err
		})
	}
	c.diagnosed(t, "clock", "clock differs from")
}

const ownEtcd = `p=/etc/kubernetes/pki/etcd; e="/opt/quorate/bin/etcdctl --cacert $p/ca.crt --cert $p/peer.crt --key $p/peer.key"; `

func (c *cluster) keepsSnapshots(t *testing.T) {
	var savers []string
	saved := func(want int) error {
		savers = nil
		all := c.kept(t).Keep
		for _, k := range all {
			if k.Snapshot.Path != "" {
				savers = append(savers, string(k.Host))
			}
		}
		if len(savers) != want || len(all) != len(c.of("")) {
			return fmt.Errorf("want %d snapshots: %+v", want, all)
		}
		return nil
	}
	eventually(t, "the timers save one snapshot", func() error { return saved(1) })
	others := without(c.controlPlanes(), savers[0])
	c.on(t, others[0], `mkdir -p /var/lib/quorate/snapshots; mount -t tmpfs -o size=64k full /var/lib/quorate/snapshots`)
	c.on(t, others[0], ownEtcd+`$e del /quorate/keep/snapshot; /opt/quorate/quorate keep | grep 'free up space'; umount /var/lib/quorate/snapshots`)
	c.rounds(t, others[1], others[0], savers[0])
	if err := saved(2); err != nil {
		t.Error(err)
	}
	run(t, c.dir, "etcd", "snapshot", "list", "-f", c.File).want(t, 0).says(t, "keep-"+c.Name)
}

func (c *cluster) keepsEtcdSmall(t *testing.T) {
	c.on(t, "cp1", ownEtcd+`for i in $(seq 40); do head -c 750000 /dev/zero | base64 | $e put /ballast/$i; done
$e compact --physical $($e del --prefix /ballast -w fields | awk '/"Revision"/ { print $3 }')`)
	for _, h := range c.controlPlanes() {
		c.on(t, h, `sed -i '/defragFreeBytes/s/: .*/: 20000000/' /etc/quorate/keep.json`)
	}
	for _, h := range c.controlPlanes() {
		c.awaitScript(t, h+" defragments", h, `systemctl start quorate-keep; journalctl -qu quorate-keep -n 3
[ $(stat -c %s /var/lib/etcd/member/snap/db) -lt 30000000 ]`)
	}
}
