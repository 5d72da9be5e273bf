package setup

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"quorate.dev/quorate/internal/reconcile/remote/remotetest"
)

// Settings that a later file would override at the next boot are repeated in a file after it.
func TestSettingsLast(t *testing.T) {
	for name, c := range map[string]struct {
		text string
		last bool
	}{
		"99-hardening.conf": {"# guide\nnet.ipv4.ip_forward = 0\n", true}, "99-slashes.conf": {"net/ipv4/ip_forward=0\n", true},
		"10-early.conf": {"net.ipv4.ip_forward = 0\n", false}, "99-other.conf": {"#net.ipv4.ip_forward=0\nvm.swappiness=1\n", false},
	} {
		dir := t.TempDir()
		remotetest.CreateFiles(t, dir, map[string]string{name: c.text, "90-quorate.conf": "net.ipv4.ip_forward = 1\n",
			"bin/sysctl": "#!/bin/sh\n"})
		if err := os.Chmod(dir+"/bin/sysctl", 0o755); err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command("sh", "-euc", settingsScript, "sh", "net.ipv4.ip_forward", "net.bridge.bridge-nf-call-iptables")
		cmd.Env = []string{"PATH=" + dir + "/bin:" + os.Getenv("PATH"), "AT_SYSCTLS=" + dir + "/90-quorate.conf",
			"AT_SYSCTLS_LAST=" + dir + "/zz-quorate.conf"}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", name, err, out)
		}
		if _, err := os.Stat(filepath.Join(dir, "zz-quorate.conf")); (err == nil) != c.last {
			t.Errorf("%s: %v", name, err)
		}
	}
}
