package nodes

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// A removed host keeps nothing that would give pods addresses from its former pod CIDR. Unrelated files stay.
func TestCleanNetworkPlugin(t *testing.T) {
	dir := t.TempDir()
	for path, text := range map[string]string{
		"net.d/10-overlay.conflist": "{\n\"name\": \"cbr0\",\n\"plugins\": [{\"type\": \"flannel\"}]}",
		"net.d/87-podman.conflist":  `{"name": "podman", "plugins": [{"type": "bridge"}]}`,
		"net.d/calico-kubeconfig":   "token: x", "run/flannel/subnet.env": "FLANNEL_SUBNET=10.244.1.1/24",
		"state/networks/cbr0/10.244.1.2": "", "state/results/cbr0-1-eth0": "", "state/flannel/1": "", "state/networks/podman/10.88.0.2": "",
	} {
		testenv.CreateFile(t, filepath.Join(dir, path), text, 0o600)
	}
	cmd := exec.Command("sh", "-uc", `AT_CNI_CONF=net.d AT_CNI_STATE=state AT_FLANNEL=run/flannel AT_CALICO=calico
ip() { [ "$3" != cni0 ] || echo "ip $*"; }
nft() { :; }
back_up() { mkdir -p kept; mv "$1" kept; }
`+cleanPluginText+"for run in 1 2; do plugin_links; plugin_files; done; report_cni | cut -d, -f1; find . -type f | sort")
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	want := []string{"ip link delete cni0", "left net.d/87-podman.conflist",
		"./kept/10-overlay.conflist", "./net.d/87-podman.conflist", "./state/networks/podman/10.88.0.2", ""}
	if err != nil || string(out) != strings.Join(want, "\n") {
		t.Errorf("%v:\n%s", err, out)
	}
}
