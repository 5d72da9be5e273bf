//go:build lab

package e2e

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/testenv"
)

func (c *cluster) runRecipe(t *testing.T, name string, hosts ...string) result {
	t.Helper()
	return run(t, c.dir, append([]string{"roll", "-f", c.File, "--yes", "--accept-outage", "--recipe", name}, hosts...)...)
}

// followsUpgradeAdvice runs a recipe as doctor upgrade advises it, after which the advice must be gone.
func (c *cluster) followsUpgradeAdvice(t *testing.T, name string) {
	t.Helper()
	fix, check := "`quorate roll --recipe "+name+"`", []string{"doctor", "upgrade", "--to", "v1.35.4", "-f", c.File}
	run(t, c.dir, check...).says(t, fix)
	c.follow(t, finding.Finding{Fix: fix})
	if r := run(t, c.dir, check...).says(t, "v1.35.4"); strings.Contains(r.out, fix) {
		t.Errorf("the recipe is still advised:\n%s", r.out)
	}
	c.nothingToDo(t)
}

// testRollDocker takes a kubeadm cluster from dockershim to containerd.
func testRollDocker(t *testing.T, c *cluster) {
	c.oldKubeadm(t, "v1.23.6")
	for _, h := range []string{"cp1", "w1"} { // at boot, networkd may remove the route that no_metadata in docker.sh adds
		c.on(t, h, `printf '[Route]\nDestination=169.254.169.254/32\nType=unreachable\n' >>/etc/systemd/network/10-lab.network`)
		c.on(t, h, persistRoutes)
	}
	c.adoptInto(t)
	c.on(t, "w1", `docker tag "$(docker images -q '*/pause' | head -n 1)" built.invalid/here:1
sed -i '1a "registry-mirrors": ["https://mirror.invalid"], "insecure-registries": ["plain.invalid:5000"],' /etc/docker/daemon.json
systemctl reload docker`)
	c.runRecipe(t, "containerd-2").says(t, "docker-to-containerd first")
	c.followsUpgradeAdvice(t, "docker-to-containerd")
	for _, h := range []string{"cp1", "w1"} {
		testenv.Contains(t, c.byHand(t, "get", "node", h, "-o", "yaml"), "containerRuntimeVersion: containerd://1.6.",
			"cri-socket: unix:///run/containerd/containerd.sock")
		c.on(t, h, `left=$(docker ps -q) && test -z "$left" && systemctl disable --now docker.socket docker`)
	}
	testenv.Contains(t, c.on(t, "w1", `cd /etc/containerd; cat config.toml certs.d/*/hosts.toml; ctr -n k8s.io images ls -q`),
		"SystemdCgroup = true", "https://mirror.invalid", "http://plain.invalid:5000", "built.invalid/here:1")
	c.podsWork(t, "cp1", "w1")
	c.nothingToDo(t)
}

// ownPullSettings are in the form that containerd 2 deprecates. The lab's registry stands in for registry.k8s.io.
const ownPullSettings = `
[plugins."io.containerd.grpc.v1.cri".registry.mirrors."mirrored.invalid"]
  endpoint = ["https://registry.k8s.io"]
[plugins."io.containerd.grpc.v1.cri".registry.configs."private.invalid".auth]
  username = "puller"
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.second]
  runtime_type = "io.containerd.runc.v2"
`

// localUpdates installs version 1 of three packages, and makes a repository with version 2 the only one. It also offers containerd 2.
const localUpdates = `set -e
mkdir -p /srv/updates/package/DEBIAN; cd /srv/updates; chmod -R 755 .
for name in kubelet ordinary needs-kubelet containerd; do
	for version in 1 2.0.0; do
		printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: test\nDescription: test\n' $name $version >package/DEBIAN/control
		[ $name != needs-kubelet ] || echo "Depends: kubelet (>= $version)" >>package/DEBIAN/control
		dpkg-deb --build package $name.deb
		[ $version != 1 ] || [ $name = containerd ] || dpkg -i $name.deb
	done
	cat package/DEBIAN/control >>Packages
	printf 'Filename: ./%s.deb\nSize: %s\nSHA256: %s\n\n' $name $(wc -c <$name.deb) $(sha256sum $name.deb | cut -c 1-64) >>Packages
done
rm -f /etc/apt/sources.list.d/*
echo 'deb [trusted=yes] file:/srv/updates ./' >/etc/apt/sources.list`

// testRollContainerd installs updates on a worker, replaces Debian's containerd there, and goes back to the old one.
func testRollContainerd(t *testing.T, c *cluster) {
	c.foreign(t, "registry.sh")
	c.debian(t, "w1", "runc", "containerd", "containernetworking-plugins")
	c.on(t, "w1", debianSettings, pauseImage())
	c.pipe(t, "w1", ownPullSettings, `cat >>/etc/containerd/config.toml; systemctl reset-failed; systemctl restart containerd`)
	c.adopted(t, "", "cp1", "w1")
	c.on(t, "w1", persistRoutes)
	c.on(t, "w1", localUpdates)
	c.runRecipe(t, "os-updates", "w1").want(t, 0)
	testenv.Contains(t, c.on(t, "w1", `dpkg-query -W -f '${Package}=${Version},' kubelet needs-kubelet ordinary containerd`),
		"containerd=1.6.", "kubelet=1,needs-kubelet=1,ordinary=2.0.0,")

	c.followsUpgradeAdvice(t, "containerd-2")
	testenv.Contains(t, c.on(t, "w1", `crictl version; crictl info; containerd config dump`), release.Recommended("containerd"),
		`"second"`, "puller")
	c.on(t, "w1", `crictl pull "mirrored.invalid/${1#*/}"`, pauseImage())
	c.byHand(t, "rollout", "status", "deployment/web", "--timeout=180s")

	c.runRecipe(t, "os-updates", "w1").want(t, 0).says(t, "nothing to do on w1")

	c.on(t, "w1", `sh /var/lib/quorate/recipes/containerd-2/go-back`)
	c.reboot(t, "w1")
	c.awaitScript(t, "containerd 1.6 runs the workload", "w1", `crictl version | grep -F ' 1.6.' && crictl ps | grep web-`)
	c.settles(t)
}

// testRollMachine takes a VM that boots through GRUB from cgroup v1 to v2.
func testRollMachine(t *testing.T, c *cluster) {
	const hierarchy = `stat -f -c %T /sys/fs/cgroup`
	c.on(t, "cp1", `sed -i 's/ quiet / systemd.unified_cgroup_hierarchy=0&/' /etc/default/grub /boot/grub/grub.cfg`)
	c.reboot(t, "cp1")
	testenv.Contains(t, c.on(t, "cp1", hierarchy), "tmpfs")
	c.apply(t).want(t, 0)
	c.runRecipe(t, "cgroup-v2").want(t, 0)
	testenv.Contains(t, c.on(t, "cp1", hierarchy), "cgroup2fs")
	c.converge(t)
	c.nodesReady(t, "cp1", "cp1")
}
