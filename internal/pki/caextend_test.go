package pki

import (
	"bytes"
	"crypto/x509"
	"reflect"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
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
