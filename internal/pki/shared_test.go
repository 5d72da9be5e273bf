package pki

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/topology"
)

// epoch is the time in these tests.
var epoch = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func newShared(t *testing.T, o Options) Shared {
	t.Helper()
	if o.Now == nil {
		o.Now = func() time.Time { return epoch }
	}
	s, err := NewShared(o)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func fileMap(s Shared) map[string][]byte { return filesAt(s, lay) }

func filesAt(s Shared, at layout.PKI) map[string][]byte {
	out := map[string][]byte{}
	for _, f := range s.Files(at) {
		out[f.Path] = f.Content
	}
	return out
}

func TestSharedSurvivesTheDisk(t *testing.T) {
	for _, o := range []Options{{}, {KeyAlgorithm: RSA2048, EncryptionProvider: "aescbc"}} {
		s := newShared(t, o)
		back, err := ParseShared(fileMap(s), lay)
		if err != nil {
			t.Fatal(err)
		}
		if back.Digest() != s.Digest() {
			t.Errorf("%+v: identity changed on the way", o)
		}
		if newShared(t, o).Digest() == s.Digest() {
			t.Errorf("%+v: two clusters have one identity", o)
		}
	}
}

// With an unmanaged etcd, control plane nodes have its CA certificate without the key, and share one client certificate. quorate
// uses that and issues none.
func TestUnmanagedEtcd(t *testing.T) {
	made := newShared(t, Options{})
	s := made
	cert, key, err := Issue(s, Cert{Name: "client", Issuer: EtcdCA, CommonName: "kube-apiserver-etcd-client", Client: true, Days: 30}, epoch)
	if err != nil {
		t.Fatal(err)
	}
	at := lay
	at.NoEtcdCAKey, at.EtcdClient = true, at.Leaf(APIServerEtcdClient)
	s.EtcdCA.Key, s.EtcdClient = nil, Signer{Cert: cert, Key: key}
	files := filesAt(s, at)
	if _, has := files[at.EtcdCA.Key]; has || len(files[at.EtcdClient.Key]) == 0 {
		t.Errorf("a control plane gets %d files: the key of etcd's authority, or not that of its client", len(files))
	}
	back, err := ParseShared(files, at)
	if err != nil {
		t.Fatal(err)
	}
	c, err := EtcdTLS(back, epoch)
	if err != nil {
		t.Fatal(err)
	}
	for _, shown := range []struct {
		name         string
		by           Shared
		server, good bool
	}{{"a member", made, true, true}, {"a client", made, false, false}, {"somebody else", newShared(t, Options{}), true, false}} {
		cert, key, err := Issue(shown.by, Cert{Name: "member", Issuer: EtcdCA, CommonName: "infra0", DNS: []string{"infra0.example.com"},
			Server: shown.server, Client: true, Days: 30}, epoch)
		if err != nil {
			t.Fatal(err)
		}
		pair, err := tls.X509KeyPair(cert, key)
		if err != nil {
			t.Fatal(err)
		}
		member := httptest.NewUnstartedServer(nil)
		member.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
		member.StartTLS()
		conn, err := tls.Dial("tcp", member.Listener.Addr().String(), c)
		if (err == nil) != shown.good {
			t.Errorf("%s: %v", shown.name, err)
		}
		if err == nil {
			_ = conn.Close()
		}
		member.Close()
	}
	files[at.EtcdClient.Key] = files[at.CA.Key]
	if _, err := ParseShared(files, at); err == nil {
		t.Error("a key that does not belong to the client's certificate was taken")
	}
}

func TestIdentityCoversEveryPart(t *testing.T) {
	s, other := newShared(t, Options{}), newShared(t, Options{})
	for name, change := range map[string]func(*Shared){
		"ca":          func(s *Shared) { s.CA = other.CA },
		"etcd ca":     func(s *Shared) { s.EtcdCA = other.EtcdCA },
		"front proxy": func(s *Shared) { s.FrontProxyCA = other.FrontProxyCA },
		"sa":          func(s *Shared) { s.ServiceAccount = other.ServiceAccount },
		"encryption":  func(s *Shared) { s.Encryption = other.Encryption },
	} {
		changed := s
		change(&changed)
		if changed.Digest() == s.Digest() {
			t.Errorf("%s takes no part in the identity", name)
		}
	}
	relaid := s
	relaid.CA.Cert = append([]byte("# a comment before the block\n"), s.CA.Cert...)
	if relaid.Digest() != s.Digest() {
		t.Error("the layout of a PEM file changes the identity")
	}
}

func TestParseSharedNamesThePath(t *testing.T) {
	s, other := newShared(t, Options{}), newShared(t, Options{})
	theirs := fileMap(other)
	for _, path := range SharedPaths(lay) {
		files := fileMap(s)
		delete(files, path)
		_, err := ParseShared(files, lay)
		if !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), path) {
			t.Errorf("without %s: %v", path, err)
		}
		files[path] = []byte("rubbish")
		_, err = ParseShared(files, lay)
		if err == nil || errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), path) {
			t.Errorf("rubbish in %s: %v", path, err)
		}
		files[path] = theirs[path]
		if _, err = ParseShared(files, lay); path == lay.Encryption {
			if err != nil {
				t.Errorf("another cluster's %s cannot be told by itself: %v", path, err)
			}
		} else if err == nil {
			t.Errorf("another cluster's %s was taken", path)
		}
	}
	files := fileMap(s)
	files[lay.Encryption] = []byte("kind: EncryptionConfiguration\nresources: [{resources: [secrets], providers: [{identity: {}}]}]\n")
	if _, err := ParseShared(files, lay); err == nil {
		t.Error("an encryption configuration that encrypts nothing was taken")
	}
}

func TestKeysAreSecret(t *testing.T) {
	s := newShared(t, Options{})
	for _, f := range s.Files(lay) {
		private := strings.HasSuffix(f.Path, ".key") || f.Path == lay.Encryption
		if f.Secret != private || (f.Mode == 0o600) != private {
			t.Errorf("%s: secret %v, mode %o", f.Path, f.Secret, f.Mode)
		}
	}
	for _, verb := range []string{"%v", "%+v", "%#v", "%s"} {
		for _, v := range []any{s, s.CA, s.ServiceAccount, &s} {
			if text := fmt.Sprintf(verb, v); strings.Contains(text, "PRIVATE") || strings.Contains(text, "secretbox") || len(text) > 60 {
				t.Errorf("%s of %T shows %q", verb, v, text)
			}
		}
	}
	for _, n := range []topology.Node{{Worker: true}, {Etcd: true}, {LoadBalancer: true}, {Worker: true, Etcd: true}} {
		for _, f := range s.FilesFor(n, lay) {
			if f.Secret || strings.Contains(string(f.Content), "PRIVATE") {
				t.Errorf("%+v gets %s", n, f.Path)
			}
		}
	}
	if got := s.FilesFor(topology.Node{Etcd: true}, lay); len(got) != 1 || got[0].Path != lay.EtcdCA.Cert {
		t.Errorf("a host of external etcd gets %d files", len(got))
	}
	if got := s.FilesFor(topology.Node{LoadBalancer: true}, lay); len(got) != 1 || got[0].Path != lay.CA.Cert {
		t.Errorf("a load balancer gets %d files", len(got))
	}
	if got := s.FilesFor(topology.Node{ControlPlane: true}, lay); len(got) != len(SharedPaths(lay)) {
		t.Errorf("a control plane gets %d files", len(got))
	}
}

func TestUnknownOptionsAreRefused(t *testing.T) {
	for _, o := range []Options{{KeyAlgorithm: "DSA"}, {EncryptionProvider: "rot13"}, {CADays: -1}} {
		if _, err := NewShared(o); err == nil {
			t.Errorf("%+v was taken", o)
		}
	}
}
