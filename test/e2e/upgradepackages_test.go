//go:build lab

package e2e

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/util/testenv"
)

const installHeldDebs = `set -e
rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*
echo "deb [trusted=yes] file:/srv/core:/stable:/${1%.*}/deb/ /" >/etc/apt/sources.list.d/kubernetes.list
apt-get update
apt-get install -y -o Dpkg::Options::=--force-confold kubelet kubeadm kubectl
apt-mark hold kubelet kubeadm kubectl
systemctl daemon-reload
systemctl restart kubelet`

// testUpgradePackages upgrades nodes with held packages, with an apply that is killed and resumed. cp1 has the repository of the new minor
// version in time. w1 gets it only afterwards, and follows doctor's advice.
func testUpgradePackages(t *testing.T, c *cluster) {
	nodes, pack := []string{"cp1", "w1"}, string(testenv.ReadFile(t, "testdata/debs.sh"))
	c.adopted(t, "", nodes...)
	for _, h := range nodes {
		c.on(t, h, pack, "/usr/bin")
		c.on(t, h, installHeldDebs, upgradeFrom)
	}
	c.diagnosed(t, "", "")
	c.nothingToDo(t)

	const packages = "the packages kubelet, kubeadm, kubectl to " + upgradeTo
	c.version(t, upgradeTo)
	c.plan(t).want(t, 2).says(t, packages+" on cp1, w1")
	c.begin(t, "--accept-outage").killedAfter(t, "run-kube-apiserver")
	c.on(t, "cp1", pack, layout.Systemd().Own.Versions, "@"+upgradeTo)
	c.apply(t, "--accept-outage").want(t, 0).says(t, "cp1: updated "+packages, "warning: w1: update packages", "apt-mark hold")
	c.nothingToDo(t)

	c.on(t, "w1", pack, "/usr/bin")
	c.follow(t, c.diagnosed(t, "version", "the package manager lists another version"))
	c.diagnosed(t, "", "")

	for _, h := range nodes {
		got := c.on(t, h, `dpkg-query -W -f '${Status} v${Version}\n' kubelet kubeadm kubectl`)
		if strings.Count(got, "hold ok installed "+upgradeTo) != 3 {
			t.Errorf("the packages of %s:\n%s", h, got)
		}
		c.on(t, h, `set -e; apt-mark unhold "$@"; apt update; apt upgrade -y; apt install -y --reinstall "$@"
systemctl daemon-reload; systemctl restart kubelet`, "kubelet", "kubeadm", "kubectl")
		if got := c.on(t, h, `kubelet --version; kubeadm version -o short; kubectl version --client`); strings.Count(got, upgradeTo) != 3 {
			t.Errorf("the binaries of %s after a reinstall:\n%s", h, got)
		}
	}
	eventually(t, "the plan is empty", func() error { return c.emptyPlan(t) })
}
