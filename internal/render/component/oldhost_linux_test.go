package component

import (
	"syscall"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/util/shelltest"
	"quorate.dev/quorate/internal/util/testenv"
)

// The rules are in place while the server's readiness is queried, and gone afterwards.
func TestGateOnOldHost(t *testing.T) {
	testenv.Root(t)
	testenv.Binary(t, "iptables")
	at := layout.Kubeadm()
	at.PKI.APIClient.Key = testenv.WriteFile(t, t.TempDir()+"/key", "BEGIN RSA PRIVATE KEY", 0o600)
	for name, script := range map[string]string{"pod": GatePod(at), "unit": RestartGated(at)} {
		old := shelltest.NewOldHost(t, map[string]string{"curl": "iptables -S | grep -c tcp-reset",
			"systemd-run": `shift 2; [ $1 != sh ] || "$@"`,
			"systemctl":   `[ $1 != show ] || echo MainPID=$$`})
		cmd := old.Command("sh", "-c", `sh -c "$1" && iptables -S | grep -c tcp-reset; cat var/log/oldhost.log`, "sh", script)
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
		if got := string(testenv.Output(t, cmd)); got != "2\n0\n" {
			t.Errorf("%s: %q", name, got)
		}
	}
}
