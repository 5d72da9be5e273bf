package transfer

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/testenv"
)

// connect starts an OpenSSH server on loopback, and logs in as root several times.
func connect(t *testing.T, port string, names ...string) (out []host.Host) {
	testenv.Root(t)
	sshd := testenv.Binary(t, "sshd")
	dir := t.TempDir()
	for _, name := range []string{"id", "host"} {
		testenv.Run(t, exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", filepath.Join(dir, name)))
	}
	public, _ := os.ReadFile(filepath.Join(dir, "host.pub"))
	testenv.WriteFile(t, filepath.Join(dir, "known"), fmt.Appendf(nil, "[127.0.0.1]:%s %s", port, public), 0o600)
	os.MkdirAll("/run/sshd", 0o755)
	server := exec.Command(sshd, "-D", "-f", "/dev/null", "-o", "ListenAddress=127.0.0.1:"+port, "-o", "HostKey="+dir+"/host",
		"-o", "AuthorizedKeysFile="+dir+"/id.pub", "-o", "StrictModes=no", "-o", "PermitRootLogin=yes", "-o", "PidFile=none")
	testenv.Start(t, server)
	testenv.AwaitListener(t, "127.0.0.1:"+port)
	number, _ := net.LookupPort("tcp", port)
	for _, name := range names {
		h := host.New(host.Config{Name: name, Address: "127.0.0.1", Port: number, KeyFile: dir + "/id", KnownHostsFile: dir + "/known"})
		t.Cleanup(func() { h.Close() })
		out = append(out, h)
	}
	return out
}

// A host copies a file to another over real sessions. The listener stops when quorate disconnects.
func TestOverSSH(t *testing.T) {
	b := newBed(t, 1, 2)
	hosts := connect(t, strconv.Itoa(testenv.FreeAddress(t).Port), "h1", "h2")
	store := filepath.Join(t.TempDir(), "store")
	for _, f := range b.files {
		b.depot.Has(Peer{hosts[0], "127.0.0.1"}, f.SHA256, f.Path)
	}
	var files []File
	for _, f := range b.files {
		files = append(files, File{f, filepath.Join(store, f.SHA256)})
	}
	say := func(format string, args ...any) { t.Errorf(format, args...) }
	if err := b.depot.Deliver(t.Context(), Peer{hosts[1], "127.0.0.2"}, files, Notes{Say: say}); err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if _, err := os.Stat(f.At); err != nil {
			t.Error(err)
		}
	}

	at := net.JoinHostPort("127.0.0.1", b.depot.Port)
	go host.Query(t.Context(), hosts[0], host.Script{What: "give", Text: "export SECRET=x\n" + giveScript,
		Args:  []string{at, "20", "/dev/null"},
		Stdin: neverEnding{}})
	listens := func(want bool) bool {
		for range 100 {
			c, err := net.Dial("tcp", at)
			if err == nil {
				c.Close()
			}
			if (err == nil) == want {
				return true
			}
			time.Sleep(100 * time.Millisecond)
		}
		return false
	}
	if !listens(true) {
		t.Fatal("it does not listen")
	}
	hosts[0].Close()
	if !listens(false) {
		t.Error("it listens after its session has ended")
	}
}

// neverEnding is the input from a quorate that keeps running.
type neverEnding struct{}

func (neverEnding) Read(p []byte) (int, error) {
	time.Sleep(time.Second)
	return strings.NewReader(".").Read(p)
}
