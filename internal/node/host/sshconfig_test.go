package host

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"quorate.dev/quorate/internal/util/testenv"
)

// home creates a home directory with this SSH configuration, in which %s stands for the directory.
func home(t testing.TB, config string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.Mkdir(dir+"/.ssh", 0o700); err != nil {
		t.Fatal(err)
	}
	testenv.WriteFile(t, dir+"/.ssh/config", strings.ReplaceAll(config, "%s", dir), 0o600)
	t.Setenv("HOME", dir)
	return dir
}

// TestAsSSHDoes logs in to a real server using only settings from the SSH configuration.
func TestAsSSHDoes(t *testing.T) {
	s := startSSHD(t, "TrustedUserCAKeys "+caOf(t, "user"))
	at := fmt.Sprintf("HostName 127.0.0.1\nPort %d\n", s.port)
	keys := "IdentityFile " + s.key + "\nUserKnownHostsFile " + s.known + "\n"
	public := s.write(t, "of-agent.pub", string(ssh.MarshalAuthorizedKey(publicOf(t, s.key))))
	cert := certify(t, s)
	other := s.write(t, "other", "other "+string(ssh.MarshalAuthorizedKey(publicOf(t, s.dir+"/hostkey"))))
	for name, c := range map[string]struct {
		config, host, address string
		agent                 bool
	}{
		"an alias":                {config: "Host web\n" + at + keys, address: "web"},
		"the host's name":         {config: "Host cp9\n" + at + keys, host: "cp9", address: "127.0.0.1"},
		"a pattern":               {config: "Host 127.*\n" + at + keys, host: "cp9", address: "127.0.0.1"},
		"the agent's public half": {config: "Host web\n" + at + strings.Replace(keys, s.key, public, 1), address: "web", agent: true},
		"another name for the key": {config: "Host web\nHostKeyAlias other\n" + at +
			strings.Replace(keys, s.known, other, 1), address: "web"},
		"a jump": {config: "Host web\nProxyJump way\n" + at + keys + "Host way\n" + at + keys, address: "web"},
		"a command for the way": {config: "Host web\n" + at + keys +
			"ProxyCommand ssh -F %s/.ssh/config -W %h:%p way\nHost way\n" + at + keys, address: "web"},
		"a certificate for the key": {config: "Host web\n" + at +
			"UserKnownHostsFile " + s.known + "\nIdentityFile " + cert, address: "web"},
		"new keys are accepted": {config: "Host web\nStrictHostKeyChecking accept-new\nUserKnownHostsFile %s/known\n" + at +
			"IdentityFile " + s.key, address: "web"},
	} {
		t.Run(name, func(t *testing.T) {
			home(t, c.config)
			if c.agent {
				startAgent(t, newKey(t), newKey(t), newKey(t), newKey(t), newKey(t), newKey(t), rawKey(t, s.key))
			}
			given := s.config(t)
			h := mustConnect(t, Config{Name: c.host, Address: c.address, User: given.User, test: given.test})
			if out, err := h.Run(t.Context(), Cmd{Args: []string{"echo", "there"}}); err != nil || string(out.Stdout) != "there\n" {
				t.Errorf("%q %v", out.Stdout, err)
			}
		})
	}
	t.Run("the cluster file wins", func(t *testing.T) {
		home(t, "Host *\nPort 1\nIdentityFile /nonexistent\nUserKnownHostsFile /nonexistent\nUser nobody\n")
		mustConnect(t, s.config(t))
	})
	t.Run("an error names what came from there", func(t *testing.T) {
		home(t, "Host web\nHostName 127.0.0.1\nPort 1\n")
		_, err := Connect(t.Context(), Config{Name: "cp1", Address: "web", KeyFile: s.key})
		mentions(t, err, "cp1", "your SSH configuration", "HostName 127.0.0.1", "Port 1")
		if !errors.Is(err, ErrUnreachable) {
			t.Errorf("it is not said to be unreachable: %v", err)
		}
	})
	t.Run("a configuration that ssh refuses", func(t *testing.T) {
		home(t, "Hsot web\n")
		mustConnect(t, s.config(t))
	})
	t.Run("without ssh", func(t *testing.T) {
		home(t, "Host web\n"+at+keys)
		t.Setenv("PATH", t.TempDir())
		if c := configured(t.Context(), Config{Address: "web"}); c.Address != "web" || c.Port != 0 || c.own.shown != nil {
			t.Errorf("%+v", c)
		}
	})
}

// Root is tried first, whatever the SSH configuration says. If root is refused, the configured user is tried.
func TestUserOfSSH(t *testing.T) {
	var tried []string
	refused := "root"
	port := authServer(t, &ssh.ServerConfig{PublicKeyCallback: func(c ssh.ConnMetadata, _ ssh.PublicKey) (*ssh.Permissions, error) {
		if n := len(tried); n == 0 || tried[n-1] != c.User() {
			tried = append(tried, c.User())
		}
		if c.User() == refused || refused == "all" {
			return nil, errors.New("no")
		}
		return nil, nil
	}})
	dir := home(t, "Host 127.0.0.1\nUser ops\n")
	key := testenv.ReadFile(t, startSSHD(t).key)
	testenv.WriteFile(t, dir+"/.ssh/id_ed25519", key, 0o600)
	c := Config{Name: "cp1", Address: "127.0.0.1", Port: port, test: testConfig{noSudo: true}}
	trust(t, &c)
	for _, one := range []struct{ given, refuses, want string }{
		{"", "root", "root ops"}, {"ops", "root", "ops"}, {"root", "all", "root"}, {"", "all", "root ops"},
	} {
		tried, refused, c.User = nil, one.refuses, one.given
		h, err := Connect(t.Context(), c)
		if err == nil {
			h.Close()
		} else if one.refuses != "all" {
			t.Error(err)
		} else {
			mentions(t, err, "refused user root")
		}
		if got := strings.Join(tried, " "); got != one.want {
			t.Errorf("the file has %q, %s refused: tried %s", one.given, one.refuses, got)
		}
	}
}

// Cloud images let root log in only to say which user to use instead.
func TestRootIsSentAway(t *testing.T) {
	s := startSSHD(t)
	key, _ := os.ReadFile(s.dir + "/authorized_keys")
	s.write(t, "authorized_keys", `command="echo 'Please login as the user \"ubuntu\" rather than the user \"root\".';exit 142" `+string(key))
	h := mustConnect(t, s.config(t))
	_, err := h.Run(t.Context(), Cmd{Args: []string{"true"}})
	mentions(t, err, "cp1", "set ssh.user: ubuntu")

	home(t, "Host 127.0.0.1\nUser nobody\n")
	c := s.config(t)
	c.User = ""
	_, err = Connect(t.Context(), c)
	mentions(t, err, "asks for the user ubuntu", "nobody")
}

// Private keys are accepted in the encodings and under the names that users commonly have.
func TestKeyFiles(t *testing.T) {
	s := startSSHD(t)
	key, _ := os.ReadFile(s.key)
	wide := "\xff\xfe"
	for _, b := range key {
		wide += string([]byte{b, 0})
	}
	for name, c := range map[string]struct{ text, says string }{
		"Windows' line ends": {text: strings.ReplaceAll(string(key), "\n", "\r\n")}, "none at the end": {text: strings.TrimSpace(string(key))},
		"Windows' Unicode": {text: wide}, "with a mark": {text: "\ufeff" + string(key)},
		"a public key": {string(ssh.MarshalAuthorizedKey(publicOf(t, s.key))), "is a public key"},
		"PuTTY's":      {"PuTTY-User-Key-File-3: ssh-ed25519\nEncryption: none\n", "puttygen"},
	} {
		t.Run(name, func(t *testing.T) {
			c1 := s.config(t)
			c1.KeyFile = filepath.Join(t.TempDir(), "key.pub")
			testenv.WriteFile(t, c1.KeyFile, c.text, 0o600)
			h, err := Connect(t.Context(), c1)
			switch {
			case err == nil && c.says == "":
				h.Close()
			case err == nil:
				t.Error("it was taken")
			case c.says == "":
				t.Error(err)
			default:
				mentions(t, err, "cp1", c.says)
			}
		})
	}
}

func publicOf(t *testing.T, file string) ssh.PublicKey {
	t.Helper()
	signer, err := ssh.NewSignerFromKey(rawKey(t, file))
	if err != nil {
		t.Fatal(err)
	}
	return signer.PublicKey()
}

// authority signs user certificates.
var authority ssh.Signer

// caOf generates authority, and writes its public key to a file.
func caOf(t *testing.T, name string) string {
	t.Helper()
	authority, _ = ssh.NewSignerFromKey(newKey(t))
	file := filepath.Join(t.TempDir(), name)
	testenv.WriteFile(t, file, ssh.MarshalAuthorizedKey(authority.PublicKey()), 0o600)
	return file
}

// certify generates a key that is accepted only through its certificate.
func certify(t *testing.T, s *sshd) string {
	t.Helper()
	cert := &ssh.Certificate{Key: s.writeKey(t, "certified"), CertType: ssh.UserCert, ValidPrincipals: []string{s.config(t).User},
		ValidBefore: ssh.CertTimeInfinity, Permissions: ssh.Permissions{Extensions: map[string]string{"permit-pty": ""}}}
	if err := cert.SignCert(rand.Reader, authority); err != nil {
		t.Fatal(err)
	}
	s.write(t, "certified-cert.pub", string(ssh.MarshalAuthorizedKey(cert)))
	return filepath.Join(s.dir, "certified")
}
