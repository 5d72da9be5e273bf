//go:build lab

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/lab"
	"quorate.dev/quorate/internal/util/testenv"
)

// upstreamRuntime installs containerd as its documentation describes: binaries and unit under /usr/local, and the default configuration
// plus what kubeadm requires. On lab hosts, pods with a negative OOM score need restrict_oom_score_adj to start.
const upstreamRuntime = `set -e
for p in containerd containerd-shim-runc-v2 ctr runc; do install -D "$(find "$1" -name $p | head -n 1)" /usr/local/bin/$p; done
mkdir -p /usr/local/lib/systemd/system /etc/containerd
cat >/usr/local/lib/systemd/system/containerd.service <<'E'
[Service]
ExecStart=/usr/local/bin/containerd
Type=notify
Delegate=yes
KillMode=process
Restart=always
LimitNOFILE=infinity
TasksMax=infinity
[Install]
WantedBy=multi-user.target
E
containerd config default | sed "s/SystemdCgroup = false/SystemdCgroup = true/; s/restrict_oom_score_adj = false/restrict_oom_score_adj = true/
s|sandbox = .*|sandbox = '$3'|" >/etc/containerd/config.toml
systemctl daemon-reload
systemctl enable -q --now containerd
ctr images import "$2" >/dev/null`

// debianSettings configures Debian's containerd as the kubeadm documentation and lab hosts require.
const debianSettings = `cat >/etc/containerd/config.toml <<E
version = 2
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "$1"
  restrict_oom_score_adj = true
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "/usr/lib/cni"
    conf_dir = "/etc/cni/net.d"
  [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
    runtime_type = "io.containerd.runc.v2"
    [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
      SystemdCgroup = true
E
systemctl restart containerd`

// pauseImage returns the pause image that quorate provides for the lab's Kubernetes version.
func pauseImage() string { return "registry.k8s.io/pause:" + release.Set(kubernetes)["pause"] }

// testOwnRuntime uses hosts that already run containerd, one from upstream and one from Debian. quorate must use both unchanged and leave
// them in place on reset.
func testOwnRuntime(t *testing.T, c *cluster) {
	c.on(t, "cp1", upstreamRuntime, lab.SeedPath, images, pauseImage())
	c.debian(t, "w1", "runc", "containerd")
	c.plan(t).want(t, 3).says(t, "/usr/local/lib/systemd/system/containerd.service", "criSocket: unix:///run/containerd/containerd.sock")

	t.Log("the file names them")
	c.edit(t, func(f *spec.Cluster) {
		for i := range f.Spec.Hosts {
			f.Spec.Hosts[i].CRISocket = "unix:///var/run/containerd/containerd.sock" // as in kubeadm's documentation
		}
	})
	c.apply(t).want(t, 1).says(t, "set SystemdCgroup = true") // Debian's default configuration on w1
	c.on(t, "w1", debianSettings, pauseImage())
	was := c.on(t, "cp1", `systemctl show -p MainPID containerd`)
	c.converge(t)
	c.nodesReady(t, "cp1", "cp1", "w1")
	c.hasRuntimes(t, map[string]string{"cp1": "containerd://2.", "w1": "containerd://1.6."})
	if now := c.on(t, "cp1", `systemctl show -p MainPID containerd`); now != was {
		t.Errorf("the host's containerd was restarted: %s, %s", was, now)
	}

	t.Log("the cluster goes, and they stay")
	run(t, c.dir, "reset", "--yes", "-f", c.File).want(t, 0)
	for _, h := range []string{"cp1", "w1"} {
		if got := c.on(t, h, `systemctl is-active containerd; ls -d /etc/quorate /opt/quorate 2>/dev/null; find /opt/cni /usr/lib/cni -type l 2>/dev/null || true`); got != "active" {
			t.Errorf("%s: after the reset: %s", h, got)
		}
	}
	if got := c.on(t, "cp1", `ctr images ls -q`); !strings.Contains(got, testImage) {
		t.Errorf("the host's own images are gone: %s", got)
	}
}

// hasRuntimes checks how the container runtime version of each node begins.
func (c *cluster) hasRuntimes(t *testing.T, versions map[string]string) {
	t.Helper()
	for h, want := range versions {
		got := c.kubectl(t, "cp1", "get", "node", h, "-o", "jsonpath={.status.nodeInfo.containerRuntimeVersion}")
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s runs %s, want %s", h, got, want)
		}
	}
}

// debian installs Debian packages and their dependencies on a host, which has no Internet access. The downloads are cached.
func (c *cluster) debian(t *testing.T, host string, packages ...string) {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	dir, status := filepath.Join(cache, "quorate", "test", strings.Join(packages, "-")), filepath.Join(t.TempDir(), "status")
	if err := os.MkdirAll(filepath.Join(dir, "partial"), 0o755); err != nil {
		t.Fatal(err)
	}
	testenv.WriteFile(t, status, c.on(t, host, `cat /var/lib/dpkg/status`)+"\n", 0o600)
	inFolder(t, dir, "apt-get", append([]string{"install", "-q", "-y", "--no-install-recommends", "--download-only", "-o", "APT::Sandbox::User=root",
		"-o", "Dir::State::status=" + status, "-o", "Dir::Cache::archives=" + dir}, packages...)...)
	files, err := filepath.Glob(filepath.Join(dir, "*.deb"))
	if err != nil || len(files) < len(packages) {
		t.Fatal(files, err)
	}
	for _, file := range files {
		c.send(t, host, file, "/root/debs/"+filepath.Base(file))
	}
	c.on(t, host, `DEBIAN_FRONTEND=noninteractive dpkg -i /root/debs/*.deb 2>&1`)
}

// send copies a local file to a host.
func (c *cluster) send(t *testing.T, host, file, to string) {
	t.Helper()
	text := testenv.ReadFile(t, file)
	c.pipe(t, host, string(text), `mkdir -p "${1%/*}"; cat >"$1"`, to)
}

// inFolder runs a local command in dir and returns its output.
func inFolder(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	return string(testenv.Output(t, cmd))
}
