package service

import (
	"os/exec"
	"path/filepath"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

func TestDockerSocket(t *testing.T) {
	const docker, containerd = "unix:///var/run/cri-dockerd.sock", "unix:///run/containerd/containerd.sock"
	const flag, field = "--container-runtime-endpoint=", "containerRuntimeEndpoint: "
	for _, c := range []struct{ flags, config, want string }{
		{`ARGS="` + flag + docker + ` --root-dir=/data"`, field + `""`, docker},
		{flag + "/var/run/cri-dockerd.sock", "", docker},
		{"", field + `"` + docker + "\"\r\n", docker},
		{flag + containerd, field + docker, ""},
		{"#" + flag + docker, field + containerd + " # was " + docker, ""},
		{"", "", ""},
	} {
		sh := exec.Command("sh", "-euc", "AT_KUBELET_FLAGS=flags AT_KUBELET_INSTANCE=absent AT_KUBELET_CONFIG=config\n"+DockerSocket+
			`printf %s "$docker"`)
		sh.Dir = t.TempDir()
		testenv.CreateFile(t, filepath.Join(sh.Dir, "flags"), c.flags, 0o600)
		testenv.CreateFile(t, filepath.Join(sh.Dir, "config"), c.config, 0o600)
		if out, err := sh.CombinedOutput(); err != nil || string(out) != c.want {
			t.Errorf("%+v: got %q, %v", c, out, err)
		}
	}
}
