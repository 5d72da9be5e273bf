package service

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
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

// onDocker runs a script on a simulated host whose kubelet has once used dockershim, and now has the given flags.
func onDocker(t *testing.T, flags string, socket bool, docker, script string) string {
	t.Helper()
	dir, at := t.TempDir(), layout.Kubeadm()
	at.Bin, at.Own.Runtime, at.Kubelet = dir, "absent", layout.Kubelet{Config: "absent", Manifests: "absent"}
	files := map[string]string{"var/lib/dockershim/sandbox": "", "env": flags, "docker": docker, "crictl": "exit 1",
		"containerd": "exit 1", "systemctl": `[ $1 != show ] || echo "EnvironmentFile=env (ignore_errors=yes)"`}
	if socket {
		files["var/run/dockershim.sock"] = ""
	}
	for name, text := range files {
		testenv.CreateFile(t, filepath.Join(dir, name), "#!/bin/sh\n"+text+"\n", 0o755)
	}
	sh := exec.Command("sh", "-euc", "PATH=$PWD:$PATH\n"+at.Script(strings.ReplaceAll(Runtime, " /var/", " var/")+script))
	sh.Dir = dir
	out, err := sh.CombinedOutput()
	if err != nil {
		t.Errorf("%v: %s", err, out)
	}
	return strings.TrimSpace(string(out))
}

func TestRuntimeClient(t *testing.T) {
	for _, c := range []struct {
		flags  string
		socket bool
		want   string
	}{
		{`ARGS="--network-plugin=cni"`, false, "docker"},
		{"#--container-runtime=remote", true, "docker"},
		{"--container-runtime=docker --container-runtime-endpoint=unix:///var/run/dockershim.sock", true, "docker"},
		{"--network-plugin=cni --container-runtime remote", true, "crictl"},
		{"--container-runtime-endpoint=/run/cri-dockerd.sock", true, "crictl"},
		{"", false, "crictl"},
	} {
		if got := onDocker(t, c.flags, c.socket, "exit 1", `echo ${crictl##*/} ${dockershim##*/}`); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestStaticPodsInDocker(t *testing.T) {
	const docker = `case $* in *label=io.kubernetes.docker.type*) ;; *) exit 1 ;; esac
printf '%s\n' 'a etcd-cp1 0f ' 'b etcd-cp1 1-1 ' 'c etcd-cp1 1-1 file' 'd etcd-backup 2-2 api' 'e etcd-backup 2-2 ' 'f lb-cp1 3f file'`
	if got := onDocker(t, "", true, docker, "static_pods etcd | sort"); got != "a\nb\nc" {
		t.Errorf("got the containers %q, want a, b and c", got)
	}
	if got := onDocker(t, "", true, "exit 1", "static_pods etcd || echo failed"); got != "failed" {
		t.Error("a Docker that does not respond counts as having no pods")
	}
}
