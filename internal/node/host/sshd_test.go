package host

import (
	"context"
	"crypto"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"quorate.dev/quorate/internal/util/testenv"
)

// TestMain hides the user's agent and home directory. Tests that need them create their own.
func TestMain(m *testing.M) {
	os.Unsetenv("SSH_AUTH_SOCK")
	os.Setenv("HOME", os.DevNull)
	os.Exit(m.Run())
}

// sshd is a real OpenSSH server on 127.0.0.1, for one test.
type sshd struct {
	log             string
	dir, key, known string
	port            int
	pid             int
}

// startSSHD starts an sshd with extra lines of sshd_config.
func startSSHD(t testing.TB, extra ...string) *sshd {
	t.Helper()
	bin := testenv.Binary(t, "sshd")
	if os.Geteuid() == 0 {
		os.MkdirAll("/run/sshd", 0o755)
	}
	s := &sshd{dir: t.TempDir()}
	pub := s.writeKey(t, "id")
	hostPub := s.writeKey(t, "hostkey")
	s.key = filepath.Join(s.dir, "id")
	s.write(t, "authorized_keys", string(ssh.MarshalAuthorizedKey(pub)))

	s.port = testenv.FreeAddress(t).Port
	s.known = s.write(t, "known_hosts", knownhosts.Line([]string{knownhosts.Normalize(s.addr())}, hostPub)+"\n")
	// SHLVL stops bash from reading .bashrc, which takes longer than the tests. The first value of an option wins.
	lines := append(extra,
		"ListenAddress "+s.addr(), "HostKey "+s.dir+"/hostkey", "AuthorizedKeysFile "+s.dir+"/authorized_keys",
		"StrictModes no", "PermitRootLogin yes", "PasswordAuthentication no", "UsePAM no", "SetEnv SHLVL=1", "PidFile none", "MaxStartups 100")
	conf := s.write(t, "sshd_config", strings.Join(lines, "\n")+"\n")
	s.run(t, bin, "-D", "-e", "-f", conf)
	return s
}

func (s *sshd) run(t testing.TB, bin string, args ...string) {
	t.Helper()
	cmd := exec.Command(bin, args...)
	s.log = testenv.Start(t, cmd)
	s.pid = cmd.Process.Pid
	testenv.AwaitListener(t, s.addr())
}

func (s *sshd) addr() string { return fmt.Sprintf("127.0.0.1:%d", s.port) }

func (s *sshd) write(t testing.TB, name, text string) string {
	t.Helper()
	return testenv.WriteFile(t, filepath.Join(s.dir, name), text, 0o600)
}

// writeKey generates a key pair and returns the public key.
func (s *sshd) writeKey(t testing.TB, name string) ssh.PublicKey {
	t.Helper()
	return writePrivateKey(t, filepath.Join(s.dir, name), newKey(t))
}

// writePrivateKey writes a private key in OpenSSH's format, and returns the public key.
func writePrivateKey(t testing.TB, file string, key crypto.Signer) ssh.PublicKey {
	t.Helper()
	block, err := ssh.MarshalPrivateKey(key, "")
	if err != nil {
		t.Fatal(err)
	}
	testenv.WriteFile(t, file, pem.EncodeToMemory(block), 0o600)
	p, err := ssh.NewPublicKey(key.Public())
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// config returns a Config that logs in as the current user, and redirects quorate's fixed paths to the server's directory.
func (s *sshd) config(t testing.TB) Config {
	t.Helper()
	u, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	return Config{
		Name: "cp1", Address: "127.0.0.1", Port: s.port, User: u.Username,
		KeyFile: s.key, KnownHostsFile: s.known,
		test: testConfig{noSudo: true, root: s.dir + "/root", owner: me(t)},
	}
}

func (s *sshd) connect(t testing.TB) *sshHost { return mustConnect(t, s.config(t)) }

// Connect logs in to a host, and makes sure that commands can be run as root.
func Connect(ctx context.Context, c Config) (Host, error) {
	h := New(c).(*sshHost)
	if _, err := h.get(ctx); err != nil {
		return nil, err
	}
	return h, nil
}

// WriteFile is WriteFiles for a single file.
func (h *sshHost) WriteFile(ctx context.Context, f File) (string, error) {
	kept, err := h.WriteFiles(ctx, []File{f})
	if err != nil {
		return "", err
	}
	return kept[0], nil
}

func mustConnect(t testing.TB, c Config) *sshHost {
	t.Helper()
	h, err := Connect(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	return h.(*sshHost)
}

// me returns the current user as a File.Owner.
func me(t testing.TB) string {
	t.Helper()
	u, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	g, err := user.LookupGroupId(u.Gid)
	if err != nil {
		t.Fatal(err)
	}
	return u.Username + ":" + g.Name
}

func within(t testing.TB, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

func mentions(t testing.TB, err error, words ...string) {
	t.Helper()
	if err == nil {
		t.Fatalf("no error, want one that mentions %q", words)
	}
	testenv.Contains(t, err.Error(), words...)
}
