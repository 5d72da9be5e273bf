package host

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/testenv"
	"quorate.dev/quorate/internal/util/wait"
)

// sshWorks fails the test unless OpenSSH logs in to a destination with the test's configuration.
func sshWorks(t *testing.T, destination string, options ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "ssh", append(sshArgs(destination, options...), "true")...).CombinedOutput(); err != nil {
		t.Fatalf("ssh %s: %v\n%s", destination, err, out)
	}
}

func manyKeys(t *testing.T, n int) (keys []any) {
	for range n {
		keys = append(keys, newKey(t))
	}
	return keys
}

// Wherever ssh logs in to a node, so does quorate, which knows that node as w1.corp.example at 127.0.0.1.
func TestWhereSSHWorks(t *testing.T) {
	const node = "w1.corp.example"
	for name, c := range map[string]struct {
		config      string // LOGIN stands for the port and the credentials
		destination string // of ssh; by default the node's name
		sshd        []string
		agent       int // other keys in the agent
		inAgent     bool
	}{
		"a wildcard":          {config: "Host *.corp.example\nHostName localhost\nLOGIN"},
		"a DNS name":          {config: "Host " + node + "\nHostName localhost\nLOGIN"},
		"an alias":            {config: "Host prod-w1\nHostName 127.0.0.1\nLOGIN", destination: "prod-w1"},
		"Match host":          {config: "Match host 127.0.0.*\nLOGIN", destination: "127.0.0.1"},
		"Match exec":          {config: "Match exec \"test %n = " + node + "\"\nHostName localhost\nLOGIN"},
		"Match final":         {config: "Host " + node + "\nHostName 127.0.0.1\nMatch final host 127.0.0.1\nLOGIN"},
		"only the first node": {config: "Host prod-cp1\nHostName localhost\nLOGIN", destination: "prod-cp1"},
		"ProxyJump":           {config: "Host *.corp.example\nHostName localhost\nProxyJump way\nLOGIN\nHost way\nHostName 127.0.0.1\nLOGIN"},
		"two jumps":           {config: "Host *.corp.example\nHostName localhost\nProxyJump way,way\nLOGIN\nHost way\nHostName 127.0.0.1\nLOGIN"},
		"the first node's jump": {config: "Host prod-cp1\nHostName localhost\nProxyJump way\nLOGIN\nHost way\nHostName 127.0.0.1\nLOGIN",
			destination: "prod-cp1"},
		"ProxyCommand": {config: "Host *.corp.example\nHostName localhost\nProxyCommand ssh -F %s/.ssh/config -W %h:%p way\nLOGIN\n" +
			"Host way\nHostName 127.0.0.1\nLOGIN"},
		"IdentitiesOnly and few tries": {config: "Host " + node + "\nHostName 127.0.0.1\nIdentitiesOnly yes\nLOGIN",
			sshd: []string{"MaxAuthTries 1"}, agent: 8},
		"the ninth key of the agent": {config: "Host " + node + "\nHostName 127.0.0.1\nIdentityFile /none\nPORT",
			sshd: []string{"MaxAuthTries 10"}, agent: 8, inAgent: true},
		"an algorithm that only ssh has": {config: "Host " + node + "\nHostName 127.0.0.1\nLOGIN",
			sshd: []string{"Ciphers aes128-ctr", "MACs umac-128-etm@openssh.com"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := startSSHD(t, c.sshd...)
			known := s.write(t, "all-names", fmt.Sprintf("[127.0.0.1]:%[1]d,[localhost]:%[1]d %s", s.port,
				ssh.MarshalAuthorizedKey(publicOf(t, s.dir+"/hostkey"))))
			port := fmt.Sprintf("Port %d\nAddressFamily inet\nUserKnownHostsFile %s\n", s.port, known)
			home(t, strings.NewReplacer("LOGIN", port+"IdentityFile "+s.key+"\n", "PORT", port).Replace(c.config))
			if keys := manyKeys(t, c.agent); c.inAgent {
				startAgent(t, append(keys, rawKey(t, s.key))...)
			} else if c.agent > 0 {
				startAgent(t, keys...)
			}
			sshWorks(t, cmp.Or(c.destination, node))

			h := mustConnect(t, Config{Name: node, Address: "127.0.0.1", Models: []Endpoint{{"cp1", "prod-cp1"}}, test: s.config(t).test})

			file := s.write(t, "large", strings.Repeat(rand.Text(), 20_000))
			content := testenv.ReadFile(t, file)
			blob := Blob{Path: file, SHA256: Sum(content), Size: int64(len(content))}
			if _, err := h.Upload(t.Context(), blob, s.dir+"/copy"); err != nil {
				t.Error(err)
			}
			if forwarded, err := h.Dial(t.Context(), "tcp", s.addr()); err != nil {
				t.Error(err)
			} else {
				testenv.Check(t, forwarded.Close())
			}
		})
	}
}

// A second factor cannot be repeated for each command, so people leave a master running.
// controlPath returns that setting, with a directory whose path is short enough for sockets.
func controlPath(t *testing.T) string {
	sockets := testenv.Must(os.MkdirTemp("", "ssh"))
	t.Cleanup(func() { testenv.Check(t, os.RemoveAll(sockets)) })
	return "ControlPath " + sockets + "/%C\n"
}

func startOwnMaster(t *testing.T, name, key string) {
	testenv.Start(t, exec.Command("ssh", sshArgs(name, "-M", "-N", "-i", key)...))
	for ctx := within(t, 20*time.Second); exec.Command("ssh", sshArgs(name, "-O", "check")...).Run() != nil; {
		if !wait.Sleep(ctx, 20*time.Millisecond) {
			t.Fatal("the master has not started")
		}
	}
}

func TestRunningMasterIsUsed(t *testing.T) {
	s := startSSHD(t)
	home(t, fmt.Sprintf("Host cp1\nHostName 127.0.0.1\nPort %d\nUserKnownHostsFile %s\n%s", s.port, s.known, controlPath(t)))
	startOwnMaster(t, "cp1", s.key)

	h := mustConnect(t, Config{Name: "cp1", Address: "127.0.0.1", test: s.config(t).test})

	if _, err := h.Run(t.Context(), whoami); err != nil {
		t.Error(err)
	}
}

// The name of a node may be that of a host in another cluster.
func TestNamesakeIsNotTakenForTheNode(t *testing.T) {
	s := startSSHD(t)
	home(t, fmt.Sprintf("Host cp1\nHostName 127.0.0.1\nPort %d\nIdentityFile %s\nUserKnownHostsFile %s\n", s.port, s.key, s.known))
	sshWorks(t, "cp1")

	closed := testenv.FreeAddress(t).Port
	c := Config{Name: "cp1", Address: "127.0.0.2", test: s.config(t).test}
	routes := routesTo(t.Context(), c)
	routes[0].Port = closed
	_, err := loginByAny(t.Context(), routes)

	mentions(t, err, "does not list the address 127.0.0.2")
}

func TestHardenedServerIsNotUnreachable(t *testing.T) {
	c := startSSHD(t, "MaxAuthTries 2").config(t)
	c.KeyFile = ""
	startAgent(t, manyKeys(t, 4)...)

	_, err := Connect(t.Context(), c)

	mentions(t, err, "refused user")
	if errors.Is(err, ErrUnreachable) {
		t.Errorf("it would be retried: %v", err)
	}
}

func TestRefusedLoginIsNotRepeatedByLaterRuns(t *testing.T) {
	var refusals atomic.Int32
	port := authServer(t, &ssh.ServerConfig{PublicKeyCallback: func(c ssh.ConnMetadata, _ ssh.PublicKey) (*ssh.Permissions, error) {
		if c.User() == "root" {
			refusals.Add(1)
			return nil, errors.New("no")
		}
		return nil, nil
	}})
	writePrivateKey(t, home(t, "Host 127.0.0.1\nUser ops\n")+"/.ssh/id_ed25519", newKey(t))
	c := Config{Name: "cp1", Address: "127.0.0.1", Port: port, CacheDir: t.TempDir(), test: testConfig{noSudo: true}}
	trust(t, &c)

	for range 3 {
		mustConnect(t, c)
	}

	if n := refusals.Load(); n != 1 {
		t.Errorf("root was tried %d times", n)
	}
}

// The prompts come one after another, and outlast both the callers' limits and the server's.
func TestPromptsCountAgainstNoLimit(t *testing.T) {
	const limit = 3 * time.Second
	hosts := make([]Host, 2)
	for i := range hosts {
		c := startSSHD(t, "LoginGraceTime 3").config(t)
		c.KnownHostsFile = t.TempDir() + "/known_hosts"
		c.Confirm = func(string, string) (bool, error) {
			time.Sleep(limit + time.Second)
			return true, nil
		}
		hosts[i] = New(c)
		defer hosts[i].Close()
	}

	Each(hosts, func(_ int, h Host) {
		ctx, cancel := limits.With(t.Context(), limit)
		defer cancel()
		if _, err := h.Run(ctx, whoami); err != nil {
			t.Error(err)
		}
	})
}

// ssh asks for the passphrase of a key, and the person takes longer to answer than a login may.
func TestSSHMayPrompt(t *testing.T) {
	const limit = 3 * time.Second
	s := startSSHD(t)
	testenv.Run(t, exec.Command("ssh-keygen", "-p", "-a", "1", "-N", "open sesame", "-f", s.key))
	home(t, fmt.Sprintf("Host cp1\nHostName 127.0.0.1\nPort %d\nIdentityFile %s\nUserKnownHostsFile %s\n", s.port, s.key, s.known))
	t.Setenv("SSH_ASKPASS", testenv.WriteFile(t, s.dir+"/askpass", "#!/bin/sh\nsleep 4; echo open sesame\n", 0o755))
	t.Setenv("SSH_ASKPASS_REQUIRE", "force")
	c := Config{Name: "cp1", Address: "127.0.0.1", test: s.config(t).test}

	if _, err := Connect(t.Context(), c); err == nil || errors.Is(err, ErrUnreachable) {
		t.Errorf("without a terminal: %v", err)
	}

	c.AskPassword = func(string) (string, error) { return "", errors.New("quorate itself has asked") }
	h := New(c)
	defer h.Close()
	ctx, cancel := limits.With(t.Context(), limit)
	defer cancel()
	if _, err := h.Run(ctx, whoami); err != nil {
		t.Error(err)
	}
}
