package unit

import (
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// A process's sockets are given to another user, who may then listen on the same addresses. A process of that user is left alone.
func TestGiveSockets(t *testing.T) {
	testenv.Root(t)
	nobody, err := user.Lookup("nobody")
	if err != nil {
		testenv.Missing(t, "the user nobody: %v", err)
	}
	listener := testenv.Listen(t)
	owner := func() (uid uint32) {
		raw, err := listener.(*net.TCPListener).SyscallConn()
		if err != nil {
			t.Fatal(err)
		}
		var st syscall.Stat_t
		if err := raw.Control(func(fd uintptr) { err = syscall.Fstat(int(fd), &st) }); err != nil {
			t.Fatal(err)
		}
		return st.Uid
	}
	bin := t.TempDir()
	systemctl := "#!/bin/sh\n[ \"$*\" = 'show -p MainPID old.service' ] && echo MainPID=" + strconv.Itoa(os.Getpid()) + "\n"
	testenv.WriteFile(t, filepath.Join(bin, "systemctl"), systemctl, 0o755)
	give := func(to string) {
		t.Helper()
		cmd := exec.Command("sh", "-euc", giveSockets, "sh", "old.service", to)
		cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"))
		testenv.Run(t, cmd)
	}
	if give("root"); owner() != 0 {
		t.Errorf("the socket is of %d", owner())
	}
	if give("nobody"); strconv.Itoa(int(owner())) != nobody.Uid {
		t.Errorf("the socket is of %d, not of nobody (%s)", owner(), nobody.Uid)
	}
}
