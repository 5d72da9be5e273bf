//go:build lab

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

// crioVersion is available from the Go module proxy; crioSum is its digest, as in go.sum.
const (
	crioVersion = "v1.34.0"
	crioSum     = "h1:ux2URwAyENy5e5hD9Z95tshdfy98eqatZk0fxx3rhuk="
)

// crioSetup starts CRI-O with its defaults, except for the pause image and a runc wrapper. Lab hosts may lack CAP_SYS_RESOURCE, which a
// negative OOM score needs, and CRI-O has no restrict_oom_score_adj, so the wrapper removes both from runc's input. CRI-O's overlays need
// a real file system, which on lab hosts is containerd's directory. The pause image is one that the host does not have; CRI-O's default
// can be the very image that quorate provides.
const crioSetup = `set -e
mkdir -p /var/lib/containers /var/lib/containerd/containers
mount --bind /var/lib/containerd/containers /var/lib/containers
cat >/usr/local/bin/runc-lab <<'E'
#!/bin/sh
last=
for a; do
	case $last in --bundle | -b) f=$a/config.json ;; --process | -p) f=$a ;; *) f= ;; esac
	[ ! -f "$f" ] || perl -0pi -e 's/("oomScoreAdj":\s*)-\d+/${1}0/g; s/"CAP_SYS_RESOURCE",\s*//g; s/,\s*"CAP_SYS_RESOURCE"//g' "$f"
	last=$a
done
exec runc "$@"
E
chmod 755 /usr/local/bin/runc-lab /usr/local/bin/crio /usr/local/bin/pinns
mkdir -p /etc/crio/crio.conf.d
cat >/etc/crio/crio.conf.d/10-lab.conf <<'E'
[crio.image]
pause_image = "registry.k8s.io/pause:3.9"
[crio.runtime]
default_runtime = "runc"
[crio.runtime.runtimes.runc]
runtime_path = "/usr/local/bin/runc-lab"
E
cat >/etc/systemd/system/crio.service <<'E'
[Service]
ExecStart=/usr/local/bin/crio
Type=notify
Restart=on-failure
LimitNOFILE=infinity
TasksMax=infinity
[Install]
WantedBy=multi-user.target
E
systemctl daemon-reload
systemctl enable -q --now crio`

// crioPause sets the pause image, as quorate requests on a host that cannot reach a registry.
const crioPause = `cat >/etc/crio/crio.conf.d/20-pause.conf <<E
[crio.image]
pause_image = "$1"
E
systemctl restart crio`

// crioImage imports the test image into CRI-O.
const crioImage = `set -e
d=$(mktemp -d)
tar -xf "$1" -C "$d"
sed -i 's/io.containerd.image.name/org.opencontainers.image.ref.name/g' "$d/index.json"
skopeo copy -q "oci:$d:$2" "containers-storage:$2"
rm -rf "$d"`

// crioState prints text that changes when the host's CRI-O is restarted or reconfigured.
const crioState = `systemctl show -p MainPID crio; find /etc/crio /etc/containers -type f -exec sha256sum {} +`

// testKubeadmCRIO uses an existing CRI-O unchanged on the control plane node, and containerd on the worker. Their pods must reach each
// other, and CRI-O must survive a reset.
func testKubeadmCRIO(t *testing.T, c *cluster) {
	c.debian(t, "cp1", "conmon", "runc", "skopeo")
	for _, program := range crioPrograms(t) {
		c.send(t, "cp1", program, "/usr/local/bin/"+filepath.Base(program))
	}
	c.on(t, "cp1", crioSetup)
	c.plan(t).want(t, 3).says(t, "/etc/systemd/system/crio.service", "criSocket: unix:///run/crio/crio.sock")

	t.Log("the file names it")
	c.edit(t, func(f *spec.Cluster) { f.Spec.Hosts[0].CRISocket = "unix:///var/run/crio/crio.sock" })
	c.apply(t).want(t, 1).says(t, "set pause_image to "+pauseImage())
	c.on(t, "cp1", crioPause, pauseImage())
	was := c.on(t, "cp1", crioState)
	c.converge(t)
	c.nodesReady(t, "cp1", "cp1", "w1")
	c.hasRuntimes(t, map[string]string{"cp1": "cri-o://1.34", "w1": "containerd://2."})

	t.Log("pods of both runtimes")
	c.on(t, "cp1", crioImage, images, testImage)
	c.on(t, "w1", `/opt/quorate/bin/ctr -n k8s.io images import --local "$1" >/dev/null`, images)
	c.create(t, "cp1", strings.NewReplacer("@SERVER@", "cp1", "@CLIENT@", "w1", "@IMAGE@", testImage).Replace(workload))
	eventually(t, "a pod of containerd reaches one of CRI-O by the Service's name", func() error { return c.reach(t, "cp1") })

	t.Log("static pods change, and one starts again with a new certificate")
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Components = map[string]spec.Component{"etcd": {ExtraArgs: map[string]spec.Values{"max-txn-ops": {"256"}}}}
	})
	c.on(t, "cp1", `rm /etc/kubernetes/pki/apiserver.crt`)
	c.apply(t, "--accept-outage").want(t, 0)
	c.nothingToDo(t)
	if now := c.on(t, "cp1", crioState); now != was {
		t.Errorf("the host's CRI-O was restarted or changed:\n%s\nbefore:\n%s", now, was)
	}

	t.Log("the cluster goes, and it stays")
	run(t, c.dir, "reset", "--yes", "-f", c.File).want(t, 0)
	if got := c.on(t, "cp1", `systemctl is-active crio; ls -d /etc/quorate /opt/quorate 2>/dev/null; pgrep -l conmon || true`); got != "active" {
		t.Errorf("after the reset: %s", got)
	}
	c.on(t, "cp1", `skopeo inspect "containers-storage:$1" >/dev/null`, testImage)
}

// crioPrograms returns the paths of CRI-O's binaries, which it builds once into the user's cache.
func crioPrograms(t *testing.T) []string {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(cache, "quorate", "test", "crio-"+crioVersion)
	programs := []string{filepath.Join(dir, "crio"), filepath.Join(dir, "pinns")}
	if _, err := os.Stat(dir); err == nil {
		return programs
	}
	var module struct{ Dir, Sum string }
	said := inFolder(t, t.TempDir(), "go", "mod", "download", "-json", "github.com/cri-o/cri-o@"+crioVersion)
	if err := json.Unmarshal([]byte(said), &module); err != nil || module.Sum != crioSum {
		t.Fatalf("CRI-O's module has the digest %q, want %s (%v)", module.Sum, crioSum, err)
	}
	tmp := dir + ".new"
	inFolder(t, module.Dir, "env", "CGO_ENABLED=1", "go", "build", "-trimpath", "-o", tmp+"/", "-tags",
		"containers_image_openpgp containers_image_ostree_stub exclude_graphdriver_btrfs seccomp", "./cmd/crio")
	sources, err := filepath.Glob(filepath.Join(module.Dir, "pinns", "src", "*.c"))
	if err != nil {
		t.Fatal(err)
	}
	inFolder(t, tmp, "gcc", append([]string{"-std=c99", "-O2", "-static", "-o", "pinns"}, sources...)...)
	if err := os.Rename(tmp, dir); err != nil {
		t.Fatal(err)
	}
	return programs
}
