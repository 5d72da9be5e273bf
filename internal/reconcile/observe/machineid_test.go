package observe

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// The advice works where D-Bus has a copy of the old ID, as on Debian.
func TestNewMachineID(t *testing.T) {
	testenv.Binary(t, "systemd-machine-id-setup")
	root := t.TempDir()
	id := filepath.Join(root, "etc", "machine-id")
	const old = "00112233445566778899aabbccddeeff\n"
	for _, path := range []string{id, filepath.Join(root, "var", "lib", "dbus", "machine-id")} {
		testenv.CreateFile(t, path, old, 0o644)
	}
	script := strings.NewReplacer(" /", " "+root+"/", "-setup", "-setup --root="+root, "; reboot", "").Replace(NewMachineID)
	testenv.Run(t, exec.Command("sh", "-c", script))
	if now, err := os.ReadFile(id); err != nil || len(now) != len(old) || string(now) == old {
		t.Errorf("the id is %q, %v", now, err)
	}
}
