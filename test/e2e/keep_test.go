//go:build lab && long

package e2e

import (
	"crypto/x509"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/spec"
	"quorate.dev/quorate/internal/status"
)

// textfiles is a folder whose name a shell would misread.
const textfiles = "/var/lib/it's $node exporter"

// TestKeep: a cluster gets the timer, and looks after itself.
func TestKeep(t *testing.T) {
	c := newCluster(t, "keep", 3, 1)
	c.apply(t).want(t, 0)
	run(t, c.dir, "status", "-f", c.File).says(t, "keep: {}")
	c.edit(t, func(f *spec.Cluster) { f.Spec.Keep = &spec.Keep{TextfileFolder: textfiles} })
	if r := c.apply(t).want(t, 0).says(t, "install the timer", "risk: safe"); strings.Contains(r.out, "restart") {
		t.Errorf("something restarts for the timer:\n%s", r.out)
	}
	c.nothingToDo(t)
	t.Run("snapshots", c.keepsSnapshots)
	t.Run("certificates", c.keepsCertificates)
	t.Run("defragments", c.keepsEtcdSmall)
	t.Run("s3", c.sendsSnapshots)
	t.Run("alerts", c.alerts)

	c.on(t, "w1", `systemctl disable --now quorate-keep.timer`)
	c.plan(t).want(t, 2).says(t, "switched off")
	c.edit(t, func(f *spec.Cluster) { f.Spec.Keep = nil })
	c.apply(t).want(t, 0).says(t, "remove the timer")
	c.noTimer(t)
}

func (c *cluster) noTimer(t *testing.T) {
	t.Helper()
	for _, h := range c.of("") {
		if left := c.on(t, h, `find /etc/systemd /etc/quorate /run/quorate-keep "$1" -name 'quorate-keep*' -o -name 'keep*' -o -name '*.prom'
systemctl list-units -a --no-legend 'quorate-keep*'; grep -rls aws_secret /var/lib/quorate/kept; true`, textfiles); left != "" {
			t.Errorf("%s still has %s", h, left)
		}
	}
}

// rounds hurries the timers of some hosts.
func (c *cluster) rounds(t *testing.T, hosts ...string) {
	for _, h := range hosts {
		c.on(t, h, `systemctl start quorate-keep || true`)
	}
}

func (c *cluster) kept(t *testing.T) (s status.Status) {
	t.Helper()
	if err := json.Unmarshal([]byte(run(t, c.dir, "status", "-o", "json", "-f", c.File).out), &s); err != nil {
		t.Fatal(err)
	}
	return s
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
		if len(savers) != want || len(all) != len(c.Hosts) {
			return fmt.Errorf("want %d snapshots: %+v", want, all)
		}
		return nil
	}
	eventually(t, "the timers save one snapshot", func() error { return saved(1) })
	others := without(c.controlPlanes(), savers[0])
	c.on(t, others[0], `mkdir -p /var/lib/quorate/snapshots; mount -t tmpfs -o size=64k full /var/lib/quorate/snapshots`)
	c.on(t, others[0], ownEtcd+`$e del /quorate/keep/snapshot; /opt/quorate/quorate keep | grep 'make room'; umount /var/lib/quorate/snapshots`)
	c.rounds(t, others[1], others[0], savers[0])
	if err := saved(2); err != nil {
		t.Error(err)
	}
	run(t, c.dir, "etcd", "snapshot", "list", "-f", c.File).want(t, 0).says(t, "keep-"+c.Name)
}

func (c *cluster) keepsCertificates(t *testing.T) {
	cas := c.authorities(t)
	const pids = `pidof etcd kube-apiserver`
	before := c.on(t, "cp1", pids)
	for _, h := range c.of("") {
		c.on(t, h, `systemctl stop quorate-keep.timer quorate-keep`)
		c.redate(t, h, cas, func(x *x509.Certificate) {
			x.NotBefore, x.NotAfter = time.Now().AddDate(-1, 0, 0), time.Now().AddDate(0, 0, 3)
		}, "/etc/kubernetes")
		c.on(t, h, `systemctl restart kubelet; sleep 3
for s in 0.05 0.08 0.11 0.14 0.2; do timeout -s KILL $s /opt/quorate/quorate keep; done; systemctl start quorate-keep.timer`)
	}
	eventually(t, "all certificates are new, and shown", func() error {
		c.rounds(t, c.of("")...)
		s := c.kept(t)
		for _, cert := range s.Certificates {
			if cert.Days < 360 {
				return fmt.Errorf("%+v\n%q", cert, s.Notes)
			}
		}
		if notes := strings.Join(s.Notes, "\n"); strings.Contains(notes, "quorate keep") || !s.Healthy {
			return fmt.Errorf("%s\n%q", notes, s.Problems)
		}
		return nil
	})
	for _, h := range c.of("") {
		if end := c.served(t, h, "10250").NotAfter; time.Until(end) < 360*24*time.Hour {
			t.Errorf("the kubelet of %s shows a certificate that ends at %s", h, end)
		}
	}
	if c.on(t, "cp1", pids) != before {
		t.Error("etcd or the API server has restarted")
	}
	c.nothingToDo(t)
	t.Log(c.on(t, "cp1", `journalctl -q -u quorate-keep | tail -n 20`), "\n", run(t, c.dir, "status", "-f", c.File).out)
}

func (c *cluster) keepsEtcdSmall(t *testing.T) {
	c.on(t, "cp1", ownEtcd+`for i in $(seq 40); do head -c 750000 /dev/zero | base64 | $e put /ballast/$i; done
$e compact --physical $($e del --prefix /ballast -w fields | awk '/"Revision"/ { print $3 }')`)
	for _, h := range c.controlPlanes() {
		c.on(t, h, `sed -i '/defragFreeBytes/s/: .*/: 20000000/' /etc/quorate/keep.json`)
	}
	for _, h := range c.controlPlanes() {
		eventually(t, h+" defragments", func() error {
			_, err := c.try(t.Context(), h, `systemctl start quorate-keep; journalctl -qu quorate-keep -n 3
[ $(stat -c %s /var/lib/etcd/member/snap/db) -lt 30000000 ]`)
			return err
		})
	}
}
