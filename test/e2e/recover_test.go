//go:build lab

package e2e

import (
	"encoding/base64"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/ops/scratch/scratchtest"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/util/testenv"
)

// testRecover powers off two of three control plane nodes and recovers etcd on the third without losing data. The other two then start
// together with their old data, so that the old etcd cluster regains quorum.
func testRecover(t *testing.T, c *cluster) {
	const one, two, three = "cp1", "cp2", "cp3"
	c.kubectl(t, one, "create", "configmap", "kept", "--from-literal=a=b")
	c.kubectl(t, one, "create", "secret", "generic", "hidden", "--from-literal=a=b")
	run(t, c.dir, "etcd", "recover", "--yes", "-f", filepath.Base(c.File)).want(t, 3).says(t, "etcd has quorum")
	_, _, before, err := c.members(t, one)
	if err != nil {
		t.Fatal(err)
	}

	c.power(t, two, false)
	c.power(t, three, false)
	c.plan(t).want(t, 3).says(t, "bring back "+two+" or "+three, "quorate etcd recover -f "+filepath.Base(c.File))
	c.record(t, "quorum lost", "etcd recover")
	c.recover(t).want(t, 3).says(t, "What will be lost", two) // not confirmed
	c.recover(t, "--yes").want(t, 0).says(t, "etcd is back")
	c.holds(t, one, "kept", "hidden")
	c.kubectl(t, one, "create", "configmap", "after", "--from-literal=a=b")

	c.power(t, two, true)
	c.power(t, three, true)
	c.apart(t, one, two, three)
	if _, _, id, err := c.members(t, two); err != nil || id != before {
		t.Fatalf("the old cluster is not what came back: %x, %v", id, err)
	}
	c.holds(t, one, "after") // no request may reach the old cluster
	c.apply(t).want(t, 0).says(t, "move old etcd data aside")
	c.nothingToDo(t)
	c.oneEtcd(t, one, two, three)
	if _, _, id, err := c.members(t, two); err != nil || id == before {
		t.Errorf("the cluster id is the old one: %x, %v", id, err)
	}
	c.kubectl(t, three, "create", "configmap", "last", "--from-literal=a=b")
	for _, h := range []string{one, two, three} {
		c.holds(t, h, "kept", "hidden", "after", "last")
		if kept := c.on(t, h, `find /var/lib/quorate/kept -path '*/var/lib/etcd/member/snap/db'`); kept == "" {
			t.Errorf("%s: the old data was not kept", h)
		}
	}
	c.noFence(t, one)
	c.doorsSteady(t, one, two, three)
}

// apart waits until the old members have their own quorum, and checks that they and the recovered member cannot connect to each other.
func (c *cluster) apart(t *testing.T, one string, old ...string) {
	t.Helper()
	eventually(t, "the old etcd has its quorum", func() error {
		for _, h := range old {
			if _, err := c.try(t.Context(), h, etcdctl, "endpoint", "health"); err != nil {
				return err
			}
		}
		return nil
	})
	for _, h := range old {
		for _, way := range [][2]string{{h, one}, {one, h}} {
			out, err := c.try(t.Context(), way[0], etcdctl, "endpoint", "health", "--command-timeout=3s", "--endpoints=https://"+
				net.JoinHostPort(c.address(t, way[1]), "2379"))
			if err == nil || !strings.Contains(out+err.Error(), "refused") {
				t.Errorf("%s is not kept from the etcd of %s: %s %v", way[0], way[1], out, err)
			}
		}
	}
}

// noFence checks that the firewall rules against the old members are gone.
func (c *cluster) noFence(t *testing.T, host string) {
	t.Helper()
	if out := c.on(t, host, `find /etc/quorate /etc/systemd -name "*etcd-fence*"; nft list tables | grep quorate_etcd || true`); out != "" {
		t.Errorf("%s: all are back, and the fence still stands: %s", host, out)
	}
}

// testRestore restores a snapshot while quorate is killed after one event, then three, five and so on. The same command must resume each
// time. The snapshot has alarms, which must not come back.
func testRestore(t *testing.T, c *cluster) {
	c.apply(t).want(t, 0)
	one := c.controlPlanes()[0]
	c.kubectl(t, one, "create", "configmap", "before", "--from-literal=a=b")
	c.refusesForeignSnapshot(t, one)
	const saved = "/root/alarms.db"
	snap := one + ":" + saved
	c.raiseAlarm(t, one, "NOSPACE")
	c.raiseAlarm(t, one, "CORRUPT")
	c.on(t, one, etcdctl, "snapshot", "save", saved)
	c.on(t, one, etcdctl, "alarm", "disarm")
	c.awaitKubectl(t, "the API is back", one, "delete", "configmap", "before")
	c.kubectl(t, one, "create", "configmap", "later", "--from-literal=a=b")
	events, ended := 1, false
	for ; !ended; events += 2 {
		r, seen := c.beginTo(t, "etcd", "restore", snap), 0
		killed := r.until(func(engine.Event) bool { seen++; return seen == events })
		if killed {
			r.kill()
		}
		if code := r.end(); code >= 0 {
			if ended = true; code != 0 {
				t.Fatalf("restore after %d kills: exit %d\n%s", events/2, code, r.err.String())
			}
			if !slices.ContainsFunc(r.seen, func(ev engine.Event) bool { return strings.Contains(ev.Text, "accepts writes") }) {
				t.Errorf("it ended without a write:\n%s", timeline(r.seen))
			}
		}
		if out := c.on(t, one, `ls -d /var/lib/etcd/member /var/lib/etcd/.quorate-old/member 2>/dev/null || true`); out == "" {
			t.Fatalf("killed after %d events, and there is no etcd data", events)
		}
	}
	t.Logf("%d kills", events/2)
	c.holds(t, one, "before")
	if out, err := c.tryKubectl(t, one, "get", "configmap", "later"); err == nil {
		t.Errorf("what was written after the snapshot is still there: %s", out)
	}
	c.kubectl(t, one, "create", "configmap", "last", "--from-literal=a=b")
	c.nothingToDo(t)
	c.oneEtcd(t, one)

	t.Log("a recovery from a member's own data replays its log in spite of an alarm")
	c.raiseAlarm(t, one, "NOSPACE")
	c.on(t, one, `systemctl stop etcd`)
	if r := c.recover(t, "--yes", "--host", one).want(t, 0).says(t, "disarmed the NOSPACE alarm"); strings.Contains(r.out+r.err, "may be missing") {
		t.Errorf("the log was not replayed: %s", r)
	}
	c.kubectl(t, one, "delete", "configmap", "last")
	if out := c.on(t, one, `ls -A /var/lib/etcd; ls /var/lib/quorate`); strings.Contains(out, ".quorate") ||
		strings.Contains(out, "restore.db") {
		t.Errorf("left of the restore: %s", out)
	}
}

// refusesForeignSnapshot puts a snapshot with another cluster's CA on a host.
func (c *cluster) refusesForeignSnapshot(t *testing.T, host string) {
	t.Helper()
	ca := testenv.Must(pki.NewShared(pki.Options{})).CA.Cert
	foreign := scratchtest.With(t, [2]string{"/registry/configmaps/kube-system/kube-root-ca.crt", string(ca)})
	c.pipe(t, host, base64.StdEncoding.EncodeToString(testenv.ReadFile(t, foreign)), `base64 -d >/root/foreign.db`)
	run(t, c.dir, "etcd", "restore", host+":/root/foreign.db", "--yes", "-f", c.File).want(t, 3).says(t, "its CA certificate differs")
}

// raiseAlarm raises an etcd alarm in the name of some member.
func (c *cluster) raiseAlarm(t *testing.T, host, kind string) {
	t.Helper()
	c.on(t, host, `p=/etc/kubernetes/pki/etcd; curl -sf --cacert $p/ca.crt --cert $p/healthcheck-client.crt --key $p/healthcheck-client.key \
-d "{\"action\":\"ACTIVATE\",\"memberID\":\"7\",\"alarm\":\"$1\"}" https://127.0.0.1:2379/v3/maintenance/alarm`, kind)
}

// testRestoreCutShort restores a snapshot into a healthy cluster, kills quorate once the data is swapped, and power-cycles all hosts. The
// old and the new etcd cluster start side by side, and apply must leave only the new one.
func testRestoreCutShort(t *testing.T, c *cluster) {
	c.kubectl(t, "cp1", "create", "configmap", "before", "--from-literal=a=b")
	snap := strings.TrimSpace(run(t, c.dir, "etcd", "snapshot", "save", "-f", filepath.Base(c.File)).want(t, 0).out)
	c.kubectl(t, "cp1", "create", "configmap", "later", "--from-literal=a=b")
	r := c.beginTo(t, "etcd", "restore", snap)
	if !r.until(func(ev engine.Event) bool {
		return ev.Kind == engine.StepDone && ev.Step != nil && ev.Step.Kind == "swap-data"
	}) {
		t.Fatalf("no data was restored\n%s", r.err.String())
	}
	r.kill()
	r.end()
	at, _, _ := strings.Cut(snap, ":")
	for _, on := range []bool{false, true} {
		for _, h := range c.controlPlanes() {
			c.power(t, h, on)
		}
	}
	c.apart(t, at, without(c.controlPlanes(), at)...)
	// Until apply reloads it, quorate-lb keeps the API server from a member with another cluster ID, so etcd is queried directly.
	const configMaps = "/registry/configmaps/default/"
	c.awaitScript(t, "the restored member accepts a write", at, etcdctl, "put", "/after", "written")
	if keys := c.on(t, at, etcdctl, "get", "--keys-only", "--prefix", configMaps); !strings.Contains(keys, configMaps+"before") {
		t.Errorf("the restored member has %q", keys)
	}
	c.converge(t)
	c.oneEtcd(t, c.controlPlanes()...)
	for _, h := range c.controlPlanes() {
		c.holds(t, h, "before")
		if got := c.on(t, h, etcdctl, "get", "--print-value-only", "/after"); got != "written" {
			t.Errorf("%s: what was written to the restored member is %q", h, got)
		}
		if out, err := c.tryKubectl(t, h, "--server=https://127.0.0.1:6443", "get", "configmap", "later"); err == nil {
			t.Errorf("%s: what was written after the snapshot is still there: %s", h, out)
		}
	}
	c.noFence(t, at)
}

// testRecoverExternal powers off two of three external etcd members and a control plane node. The recovery is killed at the start of each
// step and resumed. All three hosts then return at once, still configured for the old etcd cluster.
func testRecoverExternal(t *testing.T, c *cluster) {
	kinds := []string{"choose-survivor", "stop-control-plane", "stop-etcd", "stage-data", "fence", "swap-data", "supersede",
		"start-survivor", "run-kube-apiserver"}
	if c.isKubeadm(t) {
		kinds = []string{"stop-control-plane", "swap-data"}
	}
	c.apply(t).want(t, 0)
	c.kubectl(t, "cp1", "create", "configmap", "kept", "--from-literal=a=b")
	lost := []string{"etcd2", "etcd3", "cp2"}
	for _, h := range lost {
		c.power(t, h, false)
	}
	for _, kind := range kinds {
		r := c.beginTo(t, "etcd", "recover")
		if r.until(func(ev engine.Event) bool { return ev.Kind == engine.StepRun && ev.Step.Kind == kind }) {
			r.kill()
		} else {
			t.Errorf("no %s began\n%s", kind, r.err.String())
		}
		if code := r.end(); code >= 0 {
			t.Fatalf("killed as %s began: exit %d\n%s", kind, code, r.err.String())
		}
	}
	c.recover(t, "--yes").want(t, 0).says(t, "etcd is back on etcd1")
	c.holds(t, "cp1", "kept")
	c.kubectl(t, "cp1", "create", "configmap", "after", "--from-literal=a=b")
	for _, h := range lost {
		c.power(t, h, true)
	}
	c.apart(t, "etcd1", "etcd2", "etcd3")
	c.holds(t, "cp1", "after")
	c.converge(t)
	c.oneEtcd(t, "etcd1", "etcd2", "etcd3")
	for _, h := range c.controlPlanes() {
		c.holds(t, h, "kept", "after")
	}
	c.noFence(t, "etcd1")
}

// recover runs quorate etcd recover without a terminal.
func (c *cluster) recover(t *testing.T, args ...string) result {
	t.Helper()
	return run(t, c.dir, append([]string{"etcd", "recover", "-f", filepath.Base(c.File)}, args...)...)
}

// holds polls until the API server on host lists the named ConfigMaps and Secrets.
func (c *cluster) holds(t *testing.T, host string, names ...string) {
	t.Helper()
	eventually(t, host+" serves what was written", func() error {
		out, err := c.tryKubectl(t, host, "--server=https://127.0.0.1:6443", "get", "configmaps,secrets", "-o", "name")
		for _, n := range names {
			if err == nil && !strings.Contains(out, "/"+n) {
				err = fmt.Errorf("no %s in %q", n, out)
			}
		}
		return err
	})
}
