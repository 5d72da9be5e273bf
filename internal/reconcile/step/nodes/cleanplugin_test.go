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

// Calico's routes to pods, its rules in built-in chains and its IP sets are removed. Those of others stay, and what may be its is listed.
func TestCleanCalico(t *testing.T) {
	dir := t.TempDir()
	testenv.CreateFile(t, filepath.Join(dir, "net.d/10-net.conflist"), `{"type": "calico"}`, 0o600)
	testenv.CreateFile(t, filepath.Join(dir, "rules"), `-A FORWARD -m comment --comment "cali:x" -m comment --comment "Two words." -j ACCEPT
-A FORWARD -m comment --comment mine -j DROP
`, 0o600)
	testenv.CreateFile(t, filepath.Join(dir, "iptables"), `#!/bin/sh
[ "$4" = filter ] || exit 1
[ "$5" != -S ] || exec cat rules
echo "$*"`, 0o700)
	cmd := exec.Command("sh", "-uc", `AT_CNI_CONF=net.d
exec 3>&1
ip() { [ "$3" = show ] && [ "$1 $5" != "-4 bird" ] || echo "ip $*"; }
nft() { :; }
sleep() { :; }
ipset() { [ "$1" != list ] || echo cali40pools cali60busy mine; echo "ipset $*" >&3; [ "$2" != cali60busy ]; }
`+cleanPluginText+"plugin_links 192.168.0.0/16; chains ./iptables; plugin_sets")
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	for text, want := range map[string]bool{
		"ip -4 route flush root 192.168.0.0/16 proto bird": true, "route flush proto": false,
		"ip -4 route show proto bird lists": true, "proto 80 lists": false, "mine": false,
		"-D FORWARD -m comment --comment cali:x -m comment --comment Two words. -j ACCEPT": true,
		"ipset destroy cali40pools": true, "left the IP sets cali60busy (": true,
	} {
		if err != nil || strings.Contains(string(out), text) != want {
			t.Errorf("%q: want %t; %v:\n%s", text, want, err, out)
		}
	}
}
