package pki

import (
	"bytes"
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestExtendedCAValidatesWhatTheOldOneSigned(t *testing.T) {
	now := time.Now()
	old := newShared(t, Options{CADays: 10, Now: time.Now})
	old.EtcdCA = old.CA
	leaf, _, err := AdminClient(old, "ann", time.Hour, now)
	if err != nil {
		t.Fatal(err)
	}
	extend := func(days int) Shared {
		s, err := old.ExtendCAs([]model.Key{model.KubernetesCA, model.EtcdCA}, now.AddDate(0, 0, days))
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	at, files := layout.Kubeadm().PKI, map[string][]byte{}
	for _, f := range extend(100).Files(at) {
		files[f.Path] = f.Content
	}
	files[at.CA.Cert] = old.CA.Cert // the run was killed between the two files
	s, err := ParseShared(files, at)
	if err != nil || !s.Supersedes(old) || old.Supersedes(s) || s.CA.Rotated() || extend(100).ClusterID() != old.ClusterID() {
		t.Fatalf("it does not follow the old one: %v", err)
	}
	was, _ := First(old.CA.Cert)
	is, _ := First(s.CA.Cert)
	if !sameCA(was, is) || is.SerialNumber.Cmp(was.SerialNumber) != 0 || !reflect.DeepEqual(is.Extensions, was.Extensions) ||
		!is.NotBefore.Equal(was.NotBefore) || is.NotAfter.Sub(now) < 99*24*time.Hour || !bytes.Equal(s.CA.Cert, s.EtcdCA.Cert) {
		t.Errorf("it was %+v, and is %+v", was, is)
	}
	roots := x509.NewCertPool()
	roots.AddCert(is)
	cert, _ := First(leaf)
	if _, err := cert.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}); err != nil {
		t.Error(err)
	}
	if end, extended := s.CA.ExpiryBeforeExtension(); !extended || !end.Equal(was.NotAfter) || !s.CA.Outdates(old.CA.Cert) {
		t.Errorf("the old certificate expires on %s", end)
	}
	if again := extend(101); !again.Supersedes(s) || s.Supersedes(again) {
		t.Error("two extensions of the same generation conflict")
	}
}

func TestCAsThatCannotBeExtended(t *testing.T) {
	s := newShared(t, Options{Now: time.Now})
	issued, key, err := AdminClient(s, "ann", time.Hour, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for want, ca := range map[string]Signer{
		"its key is not":       {Cert: s.CA.Cert},
		"has to sign it again": {Cert: issued, Key: key},
		"more than one":        {Cert: append(bytes.Clone(s.CA.Cert), s.EtcdCA.Cert...), Key: s.CA.Key},
	} {
		if _, err := (Shared{CA: ca}).ExtendCAs([]model.Key{model.KubernetesCA}, time.Now()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// openssl x509 -req -signkey makes a certificate of version 1, which has no extensions.
func TestCAOfVersion1(t *testing.T) {
	script := exec.CommandContext(t.Context(), "sh", "-ec", `
openssl req -new -newkey rsa:2048 -nodes -keyout ca.key -subj /CN=ca -out ca.csr
openssl x509 -req -in ca.csr -signkey ca.key -out ca.crt
openssl req -new -newkey rsa:2048 -nodes -keyout leaf.key -subj /CN=ca -out leaf.csr
openssl x509 -req -in leaf.csr -CA ca.crt -CAkey ca.key -set_serial 2 -out leaf.crt`)
	script.Dir = t.TempDir()
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	read := func(name string) []byte { return testenv.Must(os.ReadFile(filepath.Join(script.Dir, name))) }
	ca := Signer{Cert: read("ca.crt"), Key: read("ca.key")}
	if testenv.Must(First(ca.Cert)).Version != 1 {
		testenv.Missing(t, "an openssl that makes certificates of version 1")
	}

	if err := ca.check(layout.Pair{}); err != nil || IsLeaf(ca.Cert) {
		t.Errorf("it is not taken for a CA: %v", err)
	}
	if !IsLeaf(read("leaf.crt")) {
		t.Error("a leaf with the CA's subject is taken for a CA")
	}

	extended := testenv.Must(Shared{CA: ca}.ExtendCAs([]model.Key{model.KubernetesCA}, time.Now().AddDate(1, 0, 0)))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(extended.CA.Cert)
	if _, err := testenv.Must(First(read("leaf.crt"))).Verify(x509.VerifyOptions{Roots: roots}); err != nil {
		t.Errorf("after an extension: %v", err)
	}
}
