//go:build lab

package e2e

import (
	"regexp"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
)

// testCloud checks that a typical cloud instance keeps serving, without another apply, after netplan apply, a package upgrade and a
// reboot with cloud-init.
func testCloud(t *testing.T, c *cluster) {
	c.on(t, "cp1", `set -ex; cloud-init status --wait; grep -q manage_etc_hosts /etc/hosts; grep -q 127.0.0.53 /etc/resolv.conf
ls /etc/netplan/*.yaml; iptables -S FORWARD | grep -qx -- '-P FORWARD DROP'; systemctl is-active unattended-upgrades`)
	r := run(t, c.dir, "doctor", "hosts", "-f", c.File).want(t, 1).says(t, "ufw is active", "no response from cp1:6443", "as root: ufw")
	c.on(t, "cp1", "set -e; "+regexp.MustCompile(`as root: (ufw .*)`).FindStringSubmatch(r.out)[1])
	if r := c.apply(t).want(t, 0); strings.Contains(r.err, "ufw") {
		t.Errorf("the rules that it asked for are there, and it says:\n%s", r.err)
	}
	c.sendTestImage(t)
	c.create(t, "w1", strings.NewReplacer("@SERVER@", "cp1", "@CLIENT@", "w1", "@IMAGE@", testImage).Replace(workload))
	serves := func(after string) {
		t.Helper()
		eventually(t, "after "+after+" a pod of the worker reaches one of the machine", func() error { return c.reach(t, "w1") })
		c.on(t, "cp1", `getent hosts "$1"`, "api."+c.Name+".lab")
		c.settles(t)
	}
	serves("apply")

	c.on(t, "cp1", `netplan apply`)
	serves("netplan apply")

	c.upgradePackages(t, "cp1")
	serves("an upgrade of packages")

	c.on(t, "cp1", `echo '# before the reboot' >>/etc/hosts`)
	c.reboot(t, "cp1")
	serves("a reboot")
	c.on(t, "cp1", `! grep -q 'before the reboot' /etc/hosts`)

	run(t, c.dir, "reset", "-f", c.File, "--yes").want(t, 0)
	c.on(t, "cp1", `! grep -rli quorate /etc/hosts /etc/systemd/system | grep -v quorate-lab`)
}

// sendTestImage imports the test image on all hosts, including those that cannot see the store.
func (c *cluster) sendTestImage(t *testing.T) {
	t.Helper()
	store, err := artifact.OpenStore("")
	if err != nil {
		t.Fatal(err)
	}
	v, err := artifact.Resolve(kubernetes, nil)
	if err != nil {
		t.Fatal(err)
	}
	set, err := artifact.NewModules(store).Images(t.Context(), v, spec.AMD64, "test", []string{"quorate-test"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range c.of("") {
		c.pipe(t, h, file(t, set.Path), `/opt/quorate/bin/ctr -n k8s.io images import --local -`)
	}
}

// upgradePackages installs the latest versions of the packages whose scripts restart services that a cluster depends on. Lab hosts have
// no mirror, so this machine downloads them. The scripts run even if the version is unchanged.
func (c *cluster) upgradePackages(t *testing.T, host string) {
	t.Helper()
	dir := t.TempDir()
	sh(t, dir, `apt-get -qq update; apt-get -qq download systemd libsystemd0 libsystemd-shared systemd-sysv systemd-resolved \
	openssh-server openssh-client openssh-sftp-server nftables libnftables1 ufw netplan.io libnetplan0 cloud-init; tar cf debs *.deb`)
	const install = `cd "$(mktemp -d)" && tar x && DEBIAN_FRONTEND=noninteractive dpkg -i *.deb`
	c.pipe(t, host, file(t, dir+"/debs"), install)
}
