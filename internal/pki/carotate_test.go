package pki

import (
	"bytes"
	"crypto/tls"
	"slices"
	"testing"
	"time"

	certutil "k8s.io/client-go/util/cert"
	"k8s.io/client-go/util/keyutil"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
)

// advance takes the Kubernetes CA through generations, and reads the keys back after each as if only the key file had been replaced.
func advance(t *testing.T, s Shared, to ...model.Generation) Shared {
	t.Helper()
	at := layout.Systemd().PKI
	for _, g := range to {
		next, err := s.AdvanceCA(model.KubernetesCA, g, 0, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		files := filesAt(s, at)
		files[at.CA.Key] = next.CA.Key
		read, err := ParseShared(files, at)
		if err != nil || read.Digest() != next.Digest() || !read.Supersedes(s) || s.Supersedes(read) || next.ClusterID() != s.ClusterID() {
			t.Fatalf("generation %d does not follow the one before: %v", g, err)
		}
		// This is how the controller manager loads its signer.
		signers, errCert := certutil.ParseCertsPEM(next.CA.Key)
		_, errKey := keyutil.ParsePrivateKeyPEM(next.CA.Key)
		if _, err := tls.X509KeyPair(next.CA.Key, next.CA.Key); err != nil || errCert != nil || errKey != nil || len(signers) != 1 {
			t.Fatalf("generation %d has %d signers: %v, %v, %v", g, len(signers), err, errCert, errKey)
		}
		s = next
	}
	return s
}

func TestCARotation(t *testing.T) {
	first := newShared(t, Options{Now: time.Now})
	leaf := func(s Shared) []byte {
		cert, _, err := UserClient(s, "u", nil, time.Hour, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		return cert
	}
	both := advance(t, first, 1)
	switched := advance(t, both, 2)
	old, fresh := leaf(first), leaf(switched)
	for name, c := range map[string]struct {
		keys                 Shared
		trustsOld, trustsNew bool
		signsAsOld           bool
	}{
		"both": {both, true, true, true}, "switched": {switched, true, true, false}, "dropped": {advance(t, switched, 3), false, true, false},
		"switched back": {advance(t, switched, 4), true, true, true}, "rolled back": {advance(t, switched, 4, 6), true, false, true},
		"never switched": {advance(t, both, 3), true, false, true}, "forward again": {advance(t, switched, 4, 5, 6), false, true, false},
	} {
		by := func(cert, ca []byte) bool { is, _ := Inspect(cert, ca); return is.IssuedByUs }
		parsed, _ := First(old)
		ca := c.keys.CA
		if by(old, ca.Cert) != c.trustsOld || by(fresh, ca.Cert) != c.trustsNew || by(leaf(c.keys), first.CA.Cert) != c.signsAsOld ||
			by(old, ca.Issuing()) != c.signsAsOld || ca.Replaced(parsed) == c.signsAsOld || !ca.Recognizes(first.CA.Cert) ||
			bytes.Contains(ca.Key, first.CA.Key) != c.trustsOld {
			t.Errorf("%s: the wrong CA is trusted, signs, or has its key", name)
		}
	}
	stranger, _ := NewShared(Options{})
	if stranger.EtcdCA, stranger.FrontProxyCA = first.EtcdCA, first.FrontProxyCA; switched.Recognizes(stranger.CA.Cert) {
		t.Error("another cluster's CA is recognized")
	}
	if stranger.ServiceAccount, stranger.Encryption = first.ServiceAccount, first.Encryption; switched.Supersedes(stranger) {
		t.Error("another cluster's CA counts as an earlier generation")
	}
}

func TestUpdateKeepsOtherCAs(t *testing.T) {
	first, _ := NewShared(Options{})
	both := advance(t, first, 1)
	switched := advance(t, both, 2)
	dropped := advance(t, switched, 3)
	other := first.EtcdCA.Cert
	if switched.CA.Outdates(both.CA.Cert) || dropped.CA.Outdates(other) || dropped.CA.Outdates(nil) {
		t.Error("a bundle is changed without need")
	}
	got, changed := dropped.CA.Update(slices.Concat(other, both.CA.Cert))
	if !changed || !bytes.Equal(got, slices.Concat(dropped.CA.Cert, other)) {
		t.Errorf("got:\n%s", got)
	}
}

func TestBundledCAIsNotRotated(t *testing.T) {
	s, _ := NewShared(Options{})
	s.CA.Cert = slices.Concat(s.CA.Cert, s.EtcdCA.Cert)
	if _, err := s.AdvanceCA(model.KubernetesCA, 1, 0, time.Now()); err == nil {
		t.Error("the second certificate would be dropped")
	}
}
