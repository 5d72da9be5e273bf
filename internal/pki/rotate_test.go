package pki

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/internal/model"
)

// accepted returns the keys that a file lets a server accept, starting with the one in use.
func accepted(t *testing.T, s Shared, k model.Key) (keys []string) {
	if k == model.ServiceAccountKey {
		for _, b := range pemBlocks(s.ServiceAccount.Public) {
			keys = append(keys, string(b))
		}
		return keys
	}
	r, err := s.readRing()
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range r.Keys {
		keys = append(keys, key.Secret)
	}
	return keys
}

func TestNeighbouringGenerationsReadEachOther(t *testing.T) {
	first := newShared(t, Options{EncryptionProvider: "aescbc", Now: time.Now})
	s := first
	for _, k := range []model.Key{model.EncryptionKey, model.ServiceAccountKey} {
		for i := range 6 {
			next, err := s.Rotate(k)
			if err != nil || !next.Supersedes(s) || s.Supersedes(next) {
				t.Fatalf("%s %d does not follow: %v", k, i+1, err)
			}
			if a, b := accepted(t, s, k), accepted(t, next, k); !slices.Contains(a, b[0]) || !slices.Contains(b, a[0]) {
				t.Errorf("%s: %d and %d cannot run side by side", k, i, i+1)
			}
			s = next
		}
		if keys := accepted(t, s, k); len(keys) != 1 || keys[0] == accepted(t, first, k)[0] {
			t.Errorf("%s: an old one is still accepted", k)
		}
	}
	const k = model.EncryptionKey
	back, _, err := s.Readmit()
	if keys := accepted(t, back, k); err != nil || len(keys) != 3 || keys[0] != accepted(t, s, k)[0] || keys[2] != accepted(t, first, k)[0] {
		t.Errorf("%d keys after a restore: %v", len(keys), err)
	}
	s.Encryption = bytes.Replace(s.Encryption, []byte("- secrets"), []byte("- secrets\n  - deployments.apps"), 1)
	if _, err := s.Rotate(k); err == nil {
		t.Error("a key is turned that encrypts what is not rewritten")
	}
}
