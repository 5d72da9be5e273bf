package goal

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/testenv"
)

// After cloud-init, the host restores the hosts file that apply would write.
func TestNamesComeBack(t *testing.T) {
	block := topology.HostsBlock("api.example.com:8443", layout.Loopback, []topology.Node{{Name: "cp1", Address: "10.0.0.1"}})
	script := keepNames(component.Inputs{Layout: layout.Systemd()}, block)[0].Content
	for _, old := range []string{
		"",
		"127.0.1.1 cp1 cp1\n127.0.0.1 localhost",
		"127.0.0.1 localhost\n10.0.0.9\tlb api.example.com\n10.0.0.8 api.example.com\n",
		"# 10.0.0.9 api.example.com\n10.0.0.7 api # api.example.com\n",
		"127.0.0.1 localhost\n" + block + "10.0.0.5 db\n",
	} {
		file := filepath.Join(t.TempDir(), "hosts")
		testenv.WriteFile(t, file, old, 0o644)
		testenv.Run(t, exec.Command("sh", "-c", string(script), "sh", file))
		if got, err := os.ReadFile(file); err != nil || string(got) != topology.MergeHosts(old, block) {
			t.Errorf("of %q it made %q (%v)", old, got, err)
		}
	}
}

// Hosts store names.sh and its digest is compared, so even a new comment would add a step to the plans of existing clusters.
func TestNamesScriptIsUnchanged(t *testing.T) {
	const want = "3df5c4b0ac52495b6cbcfba2ccade7d5b4ef6f129f37d839e337c50d9f404981"
	if got := host.Sum([]byte(namesScript)); got != want {
		t.Errorf("names.sh has the digest %s, want %s", got, want)
	}
}
