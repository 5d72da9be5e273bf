package inspect

import (
	"testing"

	"quorate.dev/quorate/internal/config/layout"
)

func TestKubeletRoot(t *testing.T) {
	const flags, other = `KUBELET_KUBEADM_ARGS="--hostname-override=w1 --node-ip=192.0.2.1`, "    - --advertise-address=192.0.2.1\n"
	for lines, want := range map[string]string{
		other:                                   "",
		flags + "\"\n" + other:                  "/var/lib/kubelet",
		other + flags + ` --root-dir=/data/k"`:  "/data/k",
		flags + ` --root-dir=/data --v=2"`:      "/data",
		flags + ` --root-dir=/a --root_dir /b"`: "/b",
		flags + ` --root-dir=/a;reboot"`:        "/var/lib/kubelet",
	} {
		if got := kubeletRoot(lines, layout.Kubeadm()); got != want {
			t.Errorf("%q: got %q, want %q", lines, got, want)
		}
	}
}
