package pki

import (
	"encoding/base64"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
)

func configuration(entries string) Shared {
	entries = strings.ReplaceAll(entries, "SECRET", base64.StdEncoding.EncodeToString(make([]byte, 32)))
	return Shared{Encryption: []byte("kind: EncryptionConfig\napiVersion: v1\nresources:\n" + entries)}
}

func rotateTimes(t *testing.T, s Shared, n int) Shared {
	t.Helper()
	for range n {
		var err error
		if s, err = s.Rotate(model.EncryptionKey); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func TestRotationPreservesTheRestOfAConfiguration(t *testing.T) {
	const others = `
- resources: [events]
  providers: [identity: {}]
- resources: ["*.apps"]
  providers: [kms: {apiVersion: v2, name: vault, endpoint: "unix:///run/kms.sock", timeout: 3s}]
`
	entry := func(key string) string {
		return `- resources: [secrets, configmaps, widgets.example.com]
  providers: [aesgcm: {keys: [` + key + `]}, aescbc: {keys: [{name: older, secret: SECRET}]}, identity: {}]`
	}
	s := rotateTimes(t, configuration(entry("{name: 1, secret: SECRET}")+others), 3)
	got, err := s.readRing()
	if err != nil || len(got.Keys) != 1 || len(got.retired) != 1 || got.retired[0].Name != "1" {
		t.Fatalf("%d keys, %d retired: %v", len(got.Keys), len(got.retired), err)
	}
	want, err := configuration(entry("{name: "+got.Keys[0].Name+", secret: "+got.Keys[0].Secret+"}") + others).readRing()
	if err != nil {
		t.Fatal(err)
	}
	want.retired = got.retired
	if text, _ := want.text(3); string(text) != string(s.Encryption) {
		t.Errorf("got:\n%s\nwant:\n%s", s.Encryption, text)
	}
	if use, _ := s.Encrypted(); !strings.HasPrefix(use.Prefix, "k8s:enc:aesgcm:v1:key-") || len(use.Resources) != 3 || len(use.Others) != 2 {
		t.Errorf("%+v", use)
	}
}

func TestConfigurationsThatCannotBeRotated(t *testing.T) {
	const key = "aescbc: {keys: [{name: a, secret: SECRET}]}"
	for entries, want := range map[string]string{
		"- {resources: [secrets], providers: [kms: {name: vault}, " + key + "]}":                             "in the KMS",
		"- {resources: [secrets], providers: [identity: {}, " + key + "]}":                                   "stored unencrypted",
		`- {resources: ["*.*"], providers: [` + key + "]}":                                                   "lists secrets by name",
		`- {resources: [secrets, "*.example.com"], providers: [` + key + "]}":                                `"*.example.com"`,
		"- {resources: [secrets, leases.coordination.k8s.io], providers: [" + key + "]}":                     "leases",
		"- {resources: [secrets], providers: [" + key + "]}\n- {resources: [secrets], providers: [kms: {}]}": "more than one entry",
		"- {resources: [secrets], providers: [" + key + ", future: {}]}":                                     "does not know",
	} {
		if _, err := configuration(entries).Rotate(model.EncryptionKey); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", entries, err)
		}
	}
}

func TestEncryptionIsSwitchedOnInPhases(t *testing.T) {
	plain := newShared(t, Options{Now: time.Now})
	at := layout.Kubeadm().PKI
	at.EncryptionOptional, plain.Encryption = true, nil
	files := filesAt(plain, at)
	if _, has := files[at.Encryption]; has {
		t.Error("an empty encryption configuration is written")
	}
	if _, err := ParseShared(files, at); err != nil {
		t.Fatal(err)
	}
	if _, err := ParseShared(files, layout.Kubeadm().PKI); err == nil {
		t.Error("a cluster that quorate created may lack its encryption key")
	}
	first, err := plain.StartEncrypting("secretbox")
	if err != nil || !first.Supersedes(plain) {
		t.Fatal("the first key does not follow: ", err)
	}
	for n, encrypts := range []bool{false, true, true} {
		s := rotateTimes(t, first, n)
		r, err := s.readRing()
		if err != nil || len(r.Keys) != 1 || len(r.entry.Providers) != 2 || (r.entry.Providers[0].Identity == nil) != encrypts ||
			s.StartsEncrypting() != (n < 2) {
			t.Errorf("generation %d: %v\n%s", n+1, err, s.Encryption)
		}
	}
	if a, b := accepted(t, first, model.EncryptionKey), accepted(t, rotateTimes(t, first, 5), model.EncryptionKey); a[0] == b[0] {
		t.Error("the first key cannot be rotated")
	}
}

// An edit by hand or by configuration management may drop the comment that has the generation.
func TestLaterGenerationMustHaveTheKeyInUse(t *testing.T) {
	first := configuration("- {resources: [secrets], providers: [aescbc: {keys: [{name: a, secret: SECRET}]}]}")
	later := rotateTimes(t, first, 6)
	if !later.Supersedes(first) {
		t.Error("a retired key is not recognized")
	}
	for _, provider := range []string{"aescbc: {keys: [{name: a, secret: b3RoZXI=}]}", "kms: {name: vault}"} {
		if later.Supersedes(configuration("- {resources: [secrets], providers: [" + provider + "]}")) {
			t.Errorf("a file with %s would be overwritten", provider)
		}
	}
}
