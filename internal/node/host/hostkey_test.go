package host

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"quorate.dev/quorate/internal/util/testenv"
)

func TestHostKeys(t *testing.T) {
	s := startSSHD(t)
	hostKey, err := ssh.NewSignerFromKey(rawKey(t, s.dir+"/hostkey"))
	if err != nil {
		t.Fatal(err)
	}
	fingerprint := ssh.FingerprintSHA256(hostKey.PublicKey())
	other, _ := ssh.NewSignerFromKey(newKey(t))

	t.Run("unknown", func(t *testing.T) {
		c := s.config(t)
		c.KnownHostsFile = filepath.Join(t.TempDir(), "none")
		_, err := Connect(t.Context(), c)
		mentions(t, err, "cp1", fingerprint, "--accept-new", "ssh-keyscan")
	})
	t.Run("confirmed and recorded, asked once", func(t *testing.T) {
		c := s.config(t)
		c.KnownHostsFile = filepath.Join(t.TempDir(), "new/known_hosts")
		var asked []string
		c.Confirm = func(host, p string) (bool, error) {
			time.Sleep(200 * time.Millisecond)
			asked = append(asked, host+" "+p)
			return true, nil
		}
		c.ConnectTimeout = time.Minute
		var wg sync.WaitGroup
		for range 3 {
			wg.Go(func() {
				if h, err := Connect(t.Context(), c); err != nil {
					t.Error(err)
				} else {
					h.Close()
				}
			})
		}
		wg.Wait()
		if len(asked) != 1 || !strings.HasPrefix(asked[0], "cp1 (127.0.0.1:") || !strings.HasSuffix(asked[0], fingerprint) {
			t.Errorf("asked %q", asked)
		}
		c.Confirm = nil
		mustConnect(t, c)
	})
	t.Run("thinking takes longer than the timeout", func(t *testing.T) {
		// Retry with longer timeouts, because a busy machine is slow in the rest of the login too.
		for timeout := 400 * time.Millisecond; ; timeout *= 3 {
			c := s.config(t)
			trust(t, &c)
			c.ConnectTimeout = timeout
			c.Confirm = func(string, string) (bool, error) { time.Sleep(timeout * 5 / 4); return true, nil }
			h, err := Connect(t.Context(), c)
			if err == nil {
				h.Close()
				return
			}
			if timeout > 10*time.Second {
				t.Fatal(err)
			}
		}
	})
	t.Run("said no", func(t *testing.T) {
		c := s.config(t)
		trust(t, &c)
		c.Confirm = func(string, string) (bool, error) { return false, nil }
		_, err := Connect(t.Context(), c)
		mentions(t, err, "cp1", "not accepted")
	})
	t.Run("changed", func(t *testing.T) {
		c := s.config(t)
		trust(t, &c)
		c.Confirm = func(string, string) (bool, error) { t.Error("asked"); return true, nil }
		line := knownhosts.Line([]string{knownhosts.Normalize(s.addr())}, other.PublicKey())
		os.WriteFile(c.KnownHostsFile, []byte(line+"\n"), 0o600)
		_, err := Connect(t.Context(), c)
		mentions(t, err, "cp1", "CHANGED", fingerprint, "ssh-keygen -f "+c.KnownHostsFile+" -R")
	})
	t.Run("a damaged line counts as none", func(t *testing.T) {
		c := s.config(t)
		trust(t, &c)
		c.Confirm = nil
		os.WriteFile(c.KnownHostsFile, []byte("127.0.0.1 ssh-ed25519 AAAA!\n"), 0o600)
		_, err := Connect(t.Context(), c)
		mentions(t, err, "cp1", fingerprint, "--accept-new")
	})
}

// TestHostCertificate checks that a host certificate is accepted if its CA is trusted. Otherwise the plain key counts, as in ssh.
func TestHostCertificate(t *testing.T) {
	dir := t.TempDir()
	authority, _ := ssh.NewSignerFromKey(newKey(t))
	cert := &ssh.Certificate{Key: ecdsaKey(t, dir+"/ec"), CertType: ssh.HostCert, ValidPrincipals: []string{"127.0.0.1"},
		ValidBefore: ssh.CertTimeInfinity}
	if err := cert.SignCert(rand.Reader, authority); err != nil {
		t.Fatal(err)
	}
	testenv.WriteFile(t, dir+"/cert", ssh.MarshalAuthorizedKey(cert), 0o600)
	s := startSSHD(t, "HostKey "+dir+"/ec", "HostCertificate "+dir+"/cert")
	c := s.config(t)
	line := func(key ssh.PublicKey) string {
		return knownhosts.Line([]string{knownhosts.Normalize(s.addr())}, key) + "\n"
	}
	s.write(t, "known_hosts", "@cert-authority "+line(authority.PublicKey()))
	mustConnect(t, c)

	// An SSH 1 line is ignored, and a known plain key is enough.
	s.write(t, "known_hosts", "old.example.com 1024 35 14327225\n"+line(cert.Key))
	mustConnect(t, c)

	other, _ := ssh.NewSignerFromKey(newKey(t))
	s.write(t, "known_hosts", "old.example.com 1024 35 14327225\n"+line(other.PublicKey()))
	_, err := Connect(t.Context(), c)
	mentions(t, err, "CHANGED", c.KnownHostsFile+":2")

	s.write(t, "known_hosts", "")
	c.Confirm = func(string, string) (bool, error) { return true, nil }
	mustConnect(t, c)
}

func TestHostCertificateWithoutPrincipals(t *testing.T) {
	dir := t.TempDir()
	authority, key := ecdsaKey(t, dir+"/ca"), ecdsaKey(t, dir+"/ec")
	testenv.WriteFile(t, dir+"/ec.pub", ssh.MarshalAuthorizedKey(key), 0o600)
	if out, err := exec.Command("ssh-keygen", "-s", dir+"/ca", "-h", "-I", "any", dir+"/ec.pub").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	s := startSSHD(t, "HostKey "+dir+"/ec", "HostCertificate "+dir+"/ec-cert.pub")
	trust := "@cert-authority " + knownhosts.Line([]string{knownhosts.Normalize(s.addr())}, authority) + "\n"
	c := s.config(t)

	// The recorded key is not the one in the certificate.
	s.write(t, "known_hosts", trust+string(testenv.Must(os.ReadFile(c.KnownHostsFile))))
	mustConnect(t, c)

	s.write(t, "known_hosts", trust)
	_, err := Connect(t.Context(), c)
	mentions(t, err, ssh.FingerprintSHA256(key), "--accept-new")

	c.Confirm = func(string, string) (bool, error) { return true, nil }
	mustConnect(t, c)

	c.Confirm = nil
	mustConnect(t, c)
}

// TestSeveralHostKeyTypes checks that the known key is requested, although sshd prefers its ed25519 key.
func TestSeveralHostKeyTypes(t *testing.T) {
	dir := t.TempDir()
	ec := ecdsaKey(t, dir+"/ec")
	s := startSSHD(t, "HostKey "+dir+"/ec")
	c := s.config(t)
	s.write(t, "known_hosts", knownhosts.Line([]string{knownhosts.Normalize(s.addr())}, ec)+"\n")
	mustConnect(t, c)
}

func TestHostKeyOfThePreviousAddress(t *testing.T) {
	s := startSSHD(t)
	hostKey, err := ssh.NewSignerFromKey(rawKey(t, s.dir+"/hostkey"))
	if err != nil {
		t.Fatal(err)
	}
	other, _ := ssh.NewSignerFromKey(newKey(t))
	c := s.config(t)
	c.KnownHostsFile = filepath.Join(t.TempDir(), "known_hosts")
	line := func(address string, key ssh.Signer) string {
		return knownhosts.Line([]string{fmt.Sprintf("[%s]:%d", address, c.Port)}, key.PublicKey()) + "\n"
	}
	testenv.WriteFile(t, c.KnownHostsFile, line("192.0.2.1", hostKey)+line("192.0.2.2", other), 0o600)
	for _, c.PreviousAddress = range []string{"", "192.0.2.2", "192.0.2.3"} { // the key is known, but not as this host's
		_, err := Connect(t.Context(), c)
		mentions(t, err, ssh.FingerprintSHA256(hostKey.PublicKey()), "--accept-new")
	}
	for _, c.PreviousAddress = range []string{"192.0.2.1", ""} { // the first connection records it
		mustConnect(t, c)
	}
}
