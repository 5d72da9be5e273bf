//go:build lab

package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/ops/fetch"
	"quorate.dev/quorate/internal/util/testenv"
)

// demoPackages are make and what the demo would install, because a VM can reach no mirror.
const demoPackages = "make,jq,mmdebstrap,systemd-container"

// testDemoInMachine runs make demo with one node on a machine with systemd, cgroup v2 and swap, which has neither Go nor a route out.
func testDemoInMachine(t *testing.T, c *cluster) {
	patience *= 2
	cache := testenv.Must(os.UserCacheDir())
	c.sendFiles(t, cache, ".cache", demoCache(t, cache)...)
	c.sendFiles(t, "../..", ".", "Makefile", "hack/setup.sh", "hack/demo.sh", "hack/demo-down.sh")
	c.sendFiles(t, filepath.Dir(program), "bin", "quorate", "quorate-lb")
	c.on(t, "cp1", `set -e; test -e /sys/fs/cgroup/cgroup.controllers; fallocate -l 64M /swap; chmod 600 /swap; mkswap /swap; swapon /swap`)

	out := c.on(t, "cp1", `make demo PREBUILT=1 CONTROL_PLANES=1 WORKERS=0 2>&1 ||
{ bin/quorate lab exec demo/cp1 -- journalctl --no-pager -n 100 -u kubelet -u containerd; exit 1; }`)
	t.Log(out)
	testenv.Contains(t, out, "verified the pod network on cp1", "The cluster is up")

	const inNode, bootID = "bin/quorate lab exec demo/cp1 -- ", "cat /proc/sys/kernel/random/boot_id"
	c.on(t, "cp1", inNode+`test -e /sys/fs/cgroup/kubepods.slice/memory.max`)
	c.on(t, "cp1", `bin/quorate lab power-off demo/cp1 --hard && bin/quorate lab power-on demo/cp1`)
	was := c.on(t, "cp1", inNode+bootID)
	c.on(t, "cp1", inNode+`systemd-run -q --on-active=1 --timer-property=AccuracySec=1 systemctl reboot`)
	c.awaitScript(t, "the API is back after a reboot", "cp1", `sleep 10; id=$(`+inNode+bootID+`) && [ "$id" != "$1" ] &&
demo/kubectl --kubeconfig demo/demo.kubeconfig get --raw /readyz`, was)

	c.on(t, "cp1", `make demo-down`)
	c.hasNone(t, "cp1", `find /sys/fs/cgroup -name 'quorate-lab-q*'; systemctl list-units --all --no-legend 'quorate-lab-q*'`)
}

// demoCache returns the paths below cache of what the demo would otherwise download or build.
func demoCache(t *testing.T, cache string) []string {
	container := boot(t, "image", hosts(1, 0).lab)
	container.remove(t)
	paths := []string{"quorate/index", testenv.Must(filepath.Rel(cache, container.Hosts[0].Image))}
	source := testenv.Must(artifact.NewSource("", testenv.Must(artifact.OpenStore("")), artifact.Trust{}, ""))
	need := artifact.Flavour(spec.FlavourSystemd, false)
	files, err := fetch.FromSource(t.Context(), source, testenv.Must(artifact.Resolve(kubernetes, nil)), spec.AMD64,
		append(need.Binaries, "coredns"), []artifact.Needed{need}, nil)
	testenv.Check(t, err)
	for _, f := range files {
		paths = append(paths, testenv.Must(filepath.Rel(cache, f.Path)))
	}
	return paths
}

// sendFiles copies paths from a directory on this machine to one in root's home directory on cp1.
func (c *cluster) sendFiles(t *testing.T, from, to string, paths ...string) {
	t.Helper()
	sh(t, from, `tar --numeric-owner -cf - "${@:3}" | "$0" lab exec "$1" -- sh -c "mkdir -p $2 && tar --numeric-owner -xf - -C $2"`,
		append([]string{program, c.Name + "/cp1", to}, paths...)...)
}
