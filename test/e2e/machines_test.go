//go:build lab

package e2e

import (
	"errors"
	"runtime"
	"slices"
	"strconv"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/testenv"
)

// vmsThatFit is how many of a control plane node and a worker are VMs; the other is a container. An emulated VM needs two cores, or
// its controller manager keeps losing its lease.
var vmsThatFit = strconv.Itoa(min(2, max(1, runtime.NumCPU()/2)))

// testMachines creates, reboots and changes a cluster on VMs.
func testMachines(t *testing.T, c *cluster) {
	c.apply(t).want(t, 0)
	c.reboot(t, "cp1", "w1")
	c.settles(t)
	c.servesAnotherName(t)
	c.nodesReady(t, "cp1", "cp1", "w1")
}

// testMachinesAdopted adopts and changes a cluster that plain kubeadm created on VMs.
func testMachinesAdopted(t *testing.T, c *cluster) {
	c.foreign(t, "kubeadm.sh", "cp1", "w1")
	c.adopt(t)
	c.servesAnotherName(t)
}

// testAdoptedMachineLife upgrades, restores and reboots a control plane node on cgroup v2 that plain kubeadm created.
func testAdoptedMachineLife(t *testing.T, c *cluster) {
	const bootID = `cat /proc/sys/kernel/random/boot_id`
	testenv.Contains(t, c.on(t, "cp1", `stat -f -c %T /sys/fs/cgroup`), "cgroup2fs")
	fetchVersion(t, upgradeTo)
	c.foreign(t, "kubeadm.sh", "cp1")
	c.adopt(t)

	c.version(t, upgradeTo)
	c.apply(t, "--accept-outage").want(t, 0)
	c.runsVersion(t, "cp1", upgradeTo)
	c.nothingToDo(t)

	c.restoresInPlace(t, "cp1")
	c.converge(t)

	before := c.on(t, "cp1", bootID)
	c.roll(t, "cp1", "--reboot", "always", "--accept-outage").want(t, 0)
	if c.on(t, "cp1", bootID) == before {
		t.Error("cp1 has not rebooted")
	}
	c.byHand(t, "get", "configmap", "earlier")
	c.byHand(t, "wait", "--for=condition=Ready", "node/cp1")
	c.nothingToDo(t)
}

// servesAnotherName adds a name to the API servers' certificates.
func (c *cluster) servesAnotherName(t *testing.T) {
	t.Helper()
	const name = "api.example.com"
	c.edit(t, func(f *spec.Cluster) { f.Spec.CertSANs = append(f.Spec.CertSANs, name) })
	c.converge(t)
	if served := c.servedCertificate(t, "cp1").DNSNames; !slices.Contains(served, name) {
		t.Errorf("the API server's certificate is for %s", served)
	}
}

// reboot reboots the hosts through systemd and waits until they are back.
func (c *cluster) reboot(t *testing.T, hosts ...string) {
	t.Helper()
	const id = `cat /proc/sys/kernel/random/boot_id`
	was := map[string]string{}
	for _, h := range hosts {
		was[h] = c.on(t, h, id)
		c.on(t, h, `systemd-run -q --on-active=1 --timer-property=AccuracySec=1 systemctl reboot`)
	}
	for _, h := range hosts {
		eventually(t, h+" is back from a reboot", func() error {
			now, err := c.try(t.Context(), h, id)
			if err == nil && now == was[h] {
				return errors.New("it has not gone down yet")
			}
			return err
		})
	}
}
