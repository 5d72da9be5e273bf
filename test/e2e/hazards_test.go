//go:build lab

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/util/testenv"
)

// testHazards tests failures during membership changes, all on one cluster. Each subtest but the last two leaves it with three control
// plane nodes, one worker, and cp4 as a spare.
func testHazards(t *testing.T, c *cluster) {
	for _, s := range []struct {
		name string
		test func(*testing.T, *cluster)
	}{
		{"learner without space", learnerWithoutSpace}, {"two clusters", twoClusters}, {"reinstalled", reinstalled},
		{"renamed", renamed}, {"moved", moved}, {"cut off while a host left", cutWhileLeaving},
		{"quorum lost", quorumLost}, {"certificates ended", certificatesEnded}, {"down to one", downToOne},
		{"quorum lost on the way", quorumLostOnTheWay},
	} {
		if !t.Run(s.name, func(t *testing.T) { s.test(t, c) }) {
			return // the next would start with a broken cluster
		}
	}
}

// learnerWithoutSpace checks that a learner with a full disk fails the run in bounded time, with etcd's own error. It does not vote, so
// clients are unaffected. Removing it from the file removes the member, and with free space it finishes joining.
func learnerWithoutSpace(t *testing.T, c *cluster) {
	full := func() { c.on(t, "cp4", `mkdir -p /var/lib/etcd; mount -t tmpfs -o size=4m tmpfs /var/lib/etcd`) }
	unfilled := func() { c.on(t, "cp4", `systemctl stop etcd; umount /var/lib/etcd`) }
	stuck := func() {
		c.only(t, "cp1", "cp2", "cp3", "cp4", "w1")
		c.apply(t).want(t, 1).says(t, "cp4", "start etcd", "no space left on device")
		voters, learners, _, err := c.members(t, "cp1")
		if err != nil || !same(voters, []string{"cp1", "cp2", "cp3"}) || len(learners) != 1 {
			t.Fatalf("voters %v, learners %v: %v", voters, learners, err)
		}
		c.doorsSteady(t, "cp1", "w1")
	}
	full()
	stuck()
	c.only(t, "cp1", "cp2", "cp3", "w1")
	c.converge(t)
	c.oneEtcd(t, "cp1", "cp2", "cp3")

	stuck()
	unfilled()
	c.converge(t)
	c.oneEtcd(t, "cp1", "cp2", "cp3", "cp4")
	c.only(t, "cp1", "cp2", "cp3", "w1")
	c.converge(t)
	c.oneEtcd(t, "cp1", "cp2", "cp3")
}

// twoClusters checks that a member of a different etcd cluster blocks all changes.
func twoClusters(t *testing.T, c *cluster) {
	c.on(t, "cp3", `systemctl stop etcd; mv /var/lib/etcd/member /var/lib/etcd-own; mkdir -p /run/quorate
printf 'ETCD_INITIAL_CLUSTER=cp3=https://%s:2380\nETCD_INITIAL_CLUSTER_STATE=new\nETCD_INITIAL_CLUSTER_TOKEN=stranger\n' "$1" >/run/quorate/etcd-bootstrap.env; systemctl start etcd`, c.address(t, "cp3"))
	c.plan(t).want(t, 3).says(t, "different clusters", "cp1 (", "cp3 (")
	c.apply(t).want(t, 3).says(t, "nothing was changed")
	c.on(t, "cp3", `systemctl stop etcd; rm -r /var/lib/etcd/member; mv /var/lib/etcd-own /var/lib/etcd/member`)
	c.converge(t)
	c.oneEtcd(t, "cp1", "cp2", "cp3")
}

// reinstalled checks that a fresh machine with the old name and address rejoins once its host key is accepted.
func reinstalled(t *testing.T, c *cluster) {
	if err := c.Reinstall(t.Context(), "cp1"); err != nil {
		t.Fatal(err)
	}
	c.plan(t).want(t, 2).says(t, "HAS CHANGED", "ssh-keygen -f", "--accept-new")
	c.accept(t, "cp1")
	c.converge(t)
	c.oneEtcd(t, "cp1", "cp2", "cp3")
	c.nodesReady(t, "w1", "cp1", "cp2", "cp3", "w1")
}

// reinstall gives a host a new operating system, and accepts its new host key.
func (c *cluster) reinstall(t *testing.T, host string) {
	t.Helper()
	testenv.Check(t, c.Reinstall(t.Context(), host))
	c.accept(t, host)
}

// accept follows the instructions in the error about a changed host key.
func (c *cluster) accept(t *testing.T, host string) {
	t.Helper()
	address := c.address(t, host)
	testenv.Run(t, exec.CommandContext(t.Context(), "ssh-keygen", "-f", c.Known, "-R", address))
	key := c.on(t, host, `ssh-keygen -y -f /etc/ssh/ssh_host_ed25519_key`)
	known, err := os.OpenFile(c.Known, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer known.Close()
	if _, err := fmt.Fprintf(known, "%s %s\n", address, key); err != nil {
		t.Fatal(err)
	}
}

// renamed checks that a host cannot be renamed unless it is reinstalled.
func renamed(t *testing.T, c *cluster) {
	name := func(from, to string) {
		c.edit(t, func(f *spec.Cluster) {
			for i := range f.Spec.Hosts {
				if f.Spec.Hosts[i].Name == from {
					f.Spec.Hosts[i].Name = to
				}
			}
		})
	}
	for _, other := range []string{"a0", "z9"} { // sorted before and after the old name
		name("cp2", other)
		c.plan(t).want(t, 3).says(t, "set up as cp2", "add it as "+other)
		name(other, "cp2")
	}
	c.nothingToDo(t)
	c.reinstall(t, "cp2")
	name("cp2", "z9")
	c.converge(t)
	if voters, learners, _, err := c.members(t, "cp1"); err != nil || !same(voters, []string{"cp1", "cp3", "z9"}) || len(learners) > 0 {
		t.Fatalf("voters %v, learners %v: %v", voters, learners, err)
	}
	c.nodesReady(t, "w1", "cp1", "cp3", "z9", "w1")
	// Restore the name properly, by removing the host and adding it again.
	c.only(t, "cp1", "cp3", "w1")
	c.apply(t).want(t, 0)
	c.only(t, "cp1", "cp2", "cp3", "w1")
	c.converge(t)
	c.oneEtcd(t, "cp1", "cp2", "cp3")
}

// moved checks that quorate refuses a known name at a different address.
func moved(t *testing.T, c *cluster) {
	swap := func(f *spec.Cluster) {
		for i := range f.Spec.Hosts {
			if f.Spec.Hosts[i].Name == "cp3" {
				f.Spec.Hosts[i].Address, f.Spec.Hosts[i].InternalAddress = c.address(t, "cp4"), c.address(t, "cp4")
			}
		}
	}
	c.edit(t, swap)
	c.plan(t).want(t, 3).says(t, "the cluster knows cp3", c.address(t, "cp3"), "quorate forget cp3")
	c.only(t, "cp1", "cp2", "cp3", "w1")
	c.nothingToDo(t)
}

// cutWhileLeaving removes a control plane node while a worker is cut off, and checks that the worker is updated when it returns.
func cutWhileLeaving(t *testing.T, c *cluster) {
	c.only(t, "cp1", "cp2", "cp3", "cp4", "w1")
	c.converge(t)
	if err := c.Cut(t.Context(), "w1"); err != nil {
		t.Fatal(err)
	}
	c.only(t, "cp1", "cp2", "cp3", "w1")
	c.apply(t).want(t, 1).says(t, "w1")
	c.heal(t, "w1")
	c.doorsSteady(t, "w1")
	c.converge(t)
	c.oneEtcd(t, "cp1", "cp2", "cp3")
	c.doorsSteady(t, "w1")
	c.namedByNobody(t, "cp4", "cp1", "cp2", "cp3", "w1")
}

// quorumLost checks that with two of three members dead, the plan reports the lost quorum and nothing is changed.
func quorumLost(t *testing.T, c *cluster) {
	c.only(t, "cp1", "cp2", "cp4", "w1") // an operator would try a replacement
	c.power(t, "cp2", false)
	c.power(t, "cp3", false)
	eventually(t, "cp1 notices that it has no leader", func() error { // until then, quorate can only say what it could not query
		_, err := c.try(t.Context(), "cp1", `curl -s -m 5 http://127.0.0.1:2381/metrics | grep -x 'etcd_server_has_leader 0'`)
		return err
	})
	c.plan(t).want(t, 3).says(t, "etcd has no quorum", "cp2", "cp3")
	c.apply(t).want(t, 3).says(t, "nothing was changed")
	if made := c.on(t, "cp4", `ls -d /etc/quorate /etc/kubernetes 2>/dev/null; true`); made != "" {
		t.Errorf("cp4 was touched: %s", made)
	}
	c.power(t, "cp2", true)
	c.power(t, "cp3", true)
	c.only(t, "cp1", "cp2", "cp3", "w1")
	c.settles(t)
	c.oneEtcd(t, "cp1", "cp2", "cp3")
}

// certificatesEnded checks that apply revives a cluster that is down because its certificates have expired.
func certificatesEnded(t *testing.T, c *cluster) {
	hosts := []string{"cp1", "cp2", "cp3"}
	for _, h := range hosts {
		for path := range strings.FieldsSeq(c.on(t, h, `find /etc/kubernetes/pki -name '*.crt' ! -name '*ca.crt'`)) {
			by := pki.KubernetesCA
			switch {
			case strings.Contains(path, "front-proxy"):
				by = pki.FrontProxyCA
			case strings.Contains(path, "/etcd/"), strings.Contains(path, "apiserver-etcd"):
				by = pki.EtcdCA
			}
			c.forge(t, h, path, by, expired)
		}
	}
	for _, h := range hosts {
		c.on(t, h, `systemctl restart --no-block etcd kube-apiserver kube-controller-manager kube-scheduler`)
	}
	eventually(t, "etcd has no quorum any more", func() error {
		if _, err := c.try(t.Context(), "cp1", `curl -sf -m 5 http://127.0.0.1:2381/health`); err == nil {
			return fmt.Errorf("cp1 still has quorum")
		}
		return nil
	})
	c.converge(t)
	c.oneEtcd(t, hosts...)
	c.nodesReady(t, "w1", "cp1", "cp2", "cp3", "w1")
	c.doorsSteady(t, "w1")
}

// downToOne removes the leader and another member, which leaves one.
func downToOne(t *testing.T, c *cluster) {
	stays := without([]string{"cp1", "cp2", "cp3"}, c.leader(t))[0]
	c.only(t, stays, "w1")
	c.plan(t).want(t, 2).says(t, "EXPOSED")
	c.converge(t)
	c.oneEtcd(t, stays)
	c.nodesReady(t, "w1", stays, "w1")
	// Restarting the only member is an outage, which must be accepted explicitly.
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Components = map[string]spec.Component{"etcd": {ExtraArgs: map[string]spec.Values{"max-txn-ops": {"256"}}}}
	})
	c.plan(t).want(t, 2).says(t, "OUTAGE", "etcd has no quorum")
	c.apply(t).want(t, 3).says(t, "--accept-outage")
	c.apply(t, "--accept-outage").want(t, 0)
	c.nothingToDo(t)
	if out := c.on(t, stays, `systemctl cat etcd`); !strings.Contains(out, "max-txn-ops=256") {
		t.Error("etcd runs without the new flag")
	}
}

// quorumLostOnTheWay kills the second member as soon as it is promoted. The run must fail with advice, without waiting for its last step
// to time out.
func quorumLostOnTheWay(t *testing.T, c *cluster) {
	stays, comes := c.leader(t), "cp4"
	c.only(t, stays, comes, "w1")
	r := c.begin(t)
	if !r.until(func(ev engine.Event) bool {
		return ev.Kind == engine.StepDone && ev.Step != nil && ev.Step.Kind == "promote"
	}) {
		t.Fatalf("nobody got a vote\n%s", r.err.String())
	}
	c.power(t, comes, false)
	if code := r.end(); code != 1 || !strings.Contains(r.err.String(), "etcd has lost quorum: "+comes+" does not respond") {
		t.Fatalf("exit %d\n%s", code, r.err.String())
	}
	says := r.err.String()
	testenv.Contains(t, says, "bring back "+comes, "quorate etcd recover")
	c.power(t, comes, true)
	c.oneEtcd(t, stays, comes)
	c.converge(t)
	c.oneEtcd(t, stays, comes)
}
