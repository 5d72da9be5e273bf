package shelltest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// OldHost is a directory with the wrappers that give lab hosts the limits of CentOS 7.
type OldHost string

// NewOldHost puts the wrappers in front of stand-ins, which are shell code by program name. The other programs do nothing.
func NewOldHost(t testing.TB, programs map[string]string) OldHost {
	t.Helper()
	root, dir := t.TempDir(), testenv.Must(os.Getwd())
	wrapper := filepath.Join(dir[:strings.LastIndex(dir, "internal")], "test", "foreign", "oldtools.sh")
	testenv.Binary(t, "dash")
	testenv.CreateFile(t, filepath.Join(root, "var", "log", "oldhost.log"), "", 0o600)
	testenv.Check(t, os.Symlink(testenv.Binary(t, "bash"), filepath.Join(root, "sh")))
	for name := range strings.FieldsSeq("systemctl systemd-run systemd-analyze journalctl curl sync unshare") {
		testenv.Check(t, os.Symlink(wrapper, filepath.Join(root, name)))
		testenv.CreateFile(t, filepath.Join(root, "usr", "bin", name), "#!/bin/sh\n"+programs[name], 0o700)
	}
	return OldHost(root)
}

// Command prepares to run one of the wrappers, or sh, which is bash.
func (h OldHost) Command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(string(h), name), args...)
	cmd.Dir, cmd.Env = string(h), append(os.Environ(), "OLDHOST_ROOT="+string(h), "PATH="+string(h)+":"+os.Getenv("PATH"))
	return cmd
}
