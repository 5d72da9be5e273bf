package inspect

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestOverrides(t *testing.T) {
	dir, at := t.TempDir(), layout.Kubeadm()
	at.Kubelet.Manifests, at.UnitDir = dir+"/manifests", dir+"/systemd/system"
	pod := func(name string) string {
		return "kind: Pod\nmetadata:\n  name: " + name + "\n  namespace: kube-system\n"
	}
	for file, text := range map[string]string{
		"manifests/etcd.yaml": pod("etcd"), "manifests/etcd.yaml~": pod("etcd"), "manifests/etcd": pod("etcd"),
		"manifests/.etcd.yaml.swp": pod("etcd"), "manifests/old/etcd.yaml": pod("etcd"), // the kubelet skips these
		"manifests/api, old.json": `{"kind": "Pod", "metadata": {"name": "kube-apiserver", "namespace": "kube-system"}}`,
		"manifests/kube-vip.yaml": pod("kube-vip"), "manifests/README": "notes: [",
		"systemd/system/kubelet.service.d/10-kubeadm.conf": "[Service]\nExecStart=\n ExecStart = /usr/bin/kubelet\n",
		"systemd/system/kubelet.service.d/proxy.conf":      "[Service]\n#ExecStart=\nExecStartPre=/bin/true\n",
		"systemd/system/kubelet.service.d/old.conf.bak":    "[Service]\nExecStart=\n",
	} {
		file = filepath.Join(dir, file)
		testenv.CreateFile(t, file, text, 0o600)
	}
	frames := host.NewFrames()
	script := at.Script("SERVICES='etcd kube-apiserver kubelet'\n" + service.OverridesScript + "frame_end")
	out, err := exec.Command("sh", "-c", frames.Shell()+script).Output()
	reply, bad := frames.Parse(out)
	if err != nil || bad != nil {
		t.Fatal(err, bad)
	}
	found := readOverrides(new(Facts).takeFiles(reply), at)
	for v, want := range map[model.Component]string{model.Etcd: "{[/manifests/etcd /manifests/etcd.yaml~] []}",
		model.APIServer: "{[/manifests/api, old.json] []}", model.Kubelet: "{[] [/systemd/system/kubelet.service.d/10-kubeadm.conf]}"} {
		if got := strings.ReplaceAll(fmt.Sprint(found[v]), dir, ""); got != want {
			t.Errorf("%s: got %s, want %s", v, got, want)
		}
	}
	masked := "/etc/systemd/system/etcd.service.d/a.conf:0\n/usr/lib/systemd/system/etcd.service.d/a.conf:2"
	if files := commandDropIns(masked, "etcd.service"); files != nil {
		t.Errorf("systemd does not read %v", files)
	}
}
