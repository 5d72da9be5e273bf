//go:build lab

package e2e

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/testenv"
)

// testAcceptance has the acceptance test refuse a host with data, follows its advice after it is killed, and runs it to the end.
func testAcceptance(t *testing.T, c *cluster) {
	c.on(t, "cp3", `echo data >/var/lib/etcd/precious`)
	before := c.files(t)
	run(t, c.dir, "acceptance", "--yes", "-f", c.File, "--from", upgradeFrom).want(t, 3).says(t, "cp3 is not empty: it has /var/lib/etcd")
	if c.files(t) != before {
		t.Fatal("a refused test changed files")
	}
	c.on(t, "cp3", `rm /var/lib/etcd/precious`)

	log := sh(t, c.dir, `"$0" acceptance --yes -f "$1" --from "$2" >killed.log 2>&1 &
until grep -qs '^checking every API server' killed.log; do kill -0 $! || { cat killed.log; exit 1; }; sleep 0.2; done
kill -9 $!; cat killed.log`, program, c.File, upgradeFrom)
	advice := regexp.MustCompile("`quorate (reset .*)`").FindStringSubmatch(log)
	if advice == nil {
		t.Fatalf("it did not say how to clean up:\n%s", log)
	}
	sh(t, c.dir, `echo acceptance | "$0" `+advice[1], program)
	c.cleaned(t, c.of("")...)

	c.passesAcceptance(t, "", "create", "--yes", "--from", upgradeFrom)
	c.cleaned(t, c.of("")...)
}

// testAcceptanceMachine fails over, restores and upgrades a VM with cgroup v2. The VM is the last host by position and by name, so that
// the test cuts it off and probes from a container. An emulated API server needs the longer gap.
func testAcceptanceMachine(t *testing.T, c *cluster) {
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Upgrade.Drain = new(false) // draining would start more pods on the VM
		f.Spec.Hosts[0].Name = "vm"
		f.Spec.Hosts = slices.Concat(f.Spec.Hosts[1:], f.Spec.Hosts[:1])
	})
	report := c.passesAcceptance(t, "", "create", "--yes", "--from", upgradeFrom, "--max-gap", "1m")
	if !regexp.MustCompile(`for failover and restore.*cgroup v2, virtualization: (qemu|kvm)`).MatchString(report) {
		t.Error("the VM was not the host that failed")
	}
	c.cleaned(t, c.of("")...)
}

// testAcceptanceAdopted destroys a kubeadm cluster only if all of its nodes are offered, and the user types the confirmation.
func testAcceptanceAdopted(t *testing.T, c *cluster) {
	c.foreign(t, "kubeadm.sh", "cp1", "w1")
	c.version(t, upgradeTo)
	c.edit(t, func(f *spec.Cluster) { f.Spec.Upgrade.Drain = new(false) }) // the workload has no other worker to move to
	run(t, c.dir, "acceptance", "--yes", "-f", c.File).want(t, 3).says(t, "cp1 is not empty")
	c.only(t, "cp1", "cp2", "cp3")
	const logins = `journalctl --sync; journalctl -t sshd | grep -c Accepted`
	before := c.on(t, "w1", logins)
	run(t, c.dir, "acceptance", "--yes", "--adopt", "-f", c.File).want(t, 3).says(t, "the cluster includes w1", "not among the hosts")
	if c.on(t, "w1", logins) != before {
		t.Error("it logged in to w1, which was not listed")
	}
	c.only(t, "cp1", "cp2", "cp3", "w1")
	run(t, c.dir, "acceptance", "--yes", "--adopt", "-f", c.File).want(t, 3).says(t, "no DaemonSet mounts")
	image := c.byHand(t, "-n", "kube-system", "get", "deployment", "coredns", "-o", "jsonpath={.spec.template.spec..image}")
	c.on(t, "cp1", `printf %s "$1" | kubectl --kubeconfig=/etc/kubernetes/admin.conf create -f -`,
		strings.NewReplacer("IMAGE", image, "/conf/calico-kubeconfig", "/dev/null").Replace(apiPluginPods))
	c.byHand(t, "-n", "kube-system", "rollout", "status", "daemonset/net", "--timeout=60s")
	run(t, c.dir, "acceptance", "--yes", "--adopt", "-f", c.File).want(t, 3).says(t, "DESTROYED", "you did not type")

	// That DaemonSet only stands in for a network plugin. This does its work whenever a node registers.
	network := exec.CommandContext(t.Context(), "bash", "-c", `export QUORATE=$0; configured="cp1 w1"
until [ "$configured" = "cp1 cp2 cp3 w1" ]; do
	sleep 3
	nodes=$("$0" lab exec "$1/cp1" -- sh -c "$2") && [ "$nodes" != "$configured" ] &&
		bash ../foreign/network.sh "$1" $nodes && configured=$nodes
done`, program, c.Name, `kubectl --kubeconfig=/etc/kubernetes/admin.conf get nodes -o 'jsonpath={.items[*].metadata.name}'`)
	network.Stderr = os.Stderr
	testenv.Check(t, network.Start())
	t.Cleanup(func() { _ = network.Wait() }) // if it fails, so does the pod check
	c.passesAcceptance(t, "destroy "+c.address(t, "cp1"), "adopt", "--adopt")
}

// passesAcceptance runs the acceptance test, and returns its report. Meanwhile, its progress is in acceptance.log in the lab's directory.
func (c *cluster) passesAcceptance(t *testing.T, typed, start string, args ...string) string {
	t.Helper()
	report, err := shell(c.dir, `timeout 1h "$@" <<<"$0" 2>acceptance.log`,
		append([]string{typed, program, "acceptance", "-f", c.File}, args...)...)
	if t.Log(sh(t, c.dir, "cat acceptance.log"), report); err != nil {
		t.Fatal(err)
	}
	testenv.Contains(t, report, "passed: preflight, fetch, "+start+", grow, fail over, back up, restore, upgrade, reset |",
		"fetched earlier", "kubernetes "+upgradeFrom[1:], "kubernetes "+upgradeTo[1:])
	for _, h := range c.Hosts {
		if strings.Contains(report, h.Name) || strings.Contains(report, h.Address.String()) {
			t.Errorf("the report identifies %s", h.Name)
		}
	}
	return report
}
