package pki

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/model"
)

// retiredLine matches a key that API servers no longer accept, which is retained for snapshots that need it. It is in the same file as
// the current keys, so it is copied and destroyed with them.
var retiredLine = regexp.MustCompile(`(?m)^# retired (\S+) (\S+)$`)

func headed(g model.Generation, text []byte) []byte {
	return fmt.Appendf(nil, "# quorate generation %d\n%s", g, text)
}

// rotated returns a list of keys in the next rotation phase. The first is the one in use.
func rotated[T any](keys []T, to model.Phase, fresh T) (next, dropped []T, err error) {
	switch {
	case to == model.AcceptBoth:
		return slices.Insert(keys, 1, fresh), nil, nil
	case len(keys) < 2:
		return nil, nil, errors.New("its file has only one key in the middle of a rotation; undo any manual changes")
	case to == model.UseNew:
		keys[0], keys[1] = keys[1], keys[0]
		return keys, nil, nil
	}
	return keys[:1], keys[1:], nil
}

// Rotate returns the keys with one of them advanced to its next generation.
func (s Shared) Rotate(k model.Key) (Shared, error) {
	to := s.Generations()[k] + 1
	if k == model.ServiceAccountKey {
		return s.rotateTokenKey(to)
	}
	r, err := readRing(s.Encryption)
	if err != nil {
		return Shared{}, err
	}
	secret := make([]byte, 32)
	rand.Read(secret) // never fails, see its documentation
	fresh := encryptionKey{"key-" + rand.Text()[:8], base64.StdEncoding.EncodeToString(secret)}
	next, dropped, err := rotated(r.Keys, to.Phase(), fresh)
	if err != nil {
		return Shared{}, err
	}
	r.Keys, r.retired = next, append(dropped, r.retired...)
	s.Encryption, err = r.text(to)
	return s, err
}

// rotateTokenKey rotates the service account key. Kubernetes signs with the first private key in a file, and verifies with all public
// keys.
func (s Shared) rotateTokenKey(to model.Generation) (Shared, error) {
	keys := pemBlocks(s.ServiceAccount.Private)
	if len(keys) != len(pemBlocks(s.ServiceAccount.Public)) {
		return Shared{}, errors.New("its files contain more than quorate wrote; undo any manual changes")
	}
	old, err := parseKey(s.ServiceAccount.Private)
	if err != nil {
		return Shared{}, err
	}
	fresh, err := newKeyPair(algorithmOf(old.Public()))
	if err != nil {
		return Shared{}, err
	}
	if keys, _, err = rotated(keys, to.Phase(), fresh.Private); err != nil {
		return Shared{}, err
	}
	s.ServiceAccount.Private = headed(to, bytes.Join(keys, nil))
	s.ServiceAccount.Public, err = publicKeys(s.ServiceAccount.Private)
	return s, err
}

// Readmit returns the keys with the retired encryption keys accepted again, as in an unfinished rotation. It returns false if
// there are none.
func (s Shared) Readmit() (Shared, bool, error) {
	if !retiredLine.Match(s.Encryption) {
		return s, false, nil
	}
	r, err := readRing(s.Encryption)
	if err != nil {
		return Shared{}, false, err
	}
	is, phase := s.Generations()[model.EncryptionKey], model.UseNew
	if is.Phase() == model.AcceptBoth {
		phase = model.AcceptBoth
	}
	r.Keys, r.retired = append(r.Keys, r.retired...), nil
	s.Encryption, err = r.text(is.Until(phase))
	return s, true, err
}

// StoredPrefix returns the prefix of every etcd value that is encrypted with the current key.
func (s Shared) StoredPrefix() (string, error) {
	r, err := readRing(s.Encryption)
	if err != nil {
		return "", err
	}
	return "k8s:enc:" + r.provider + ":v1:" + r.Keys[0].Name + ":", nil
}

// NamesKeyInUse reports whether a service account token names the current signing key.
func (s Shared) NamesKeyInUse(token []byte) bool {
	head, _, _ := bytes.Cut(token, []byte("."))
	text, err := base64.RawURLEncoding.DecodeString(string(head))
	var of struct{ Kid string }
	key, _ := pem.Decode(s.ServiceAccount.Public)
	if err != nil || key == nil || json.Unmarshal(text, &of) != nil {
		return false
	}
	sum := sha256.Sum256(key.Bytes)
	return of.Kid == base64.RawURLEncoding.EncodeToString(sum[:])
}

// ring is an encryption configuration in newEncryption's format, with its current keys.
type ring struct {
	*encryptionKeys
	whole    encryptionConfiguration
	provider string
	retired  []encryptionKey
}

func readRing(text []byte) (r ring, err error) {
	if yaml.UnmarshalStrict(text, &r.whole) == nil && len(r.whole.Resources) == 1 {
		of := r.whole.Resources[0]
		if p := of.Providers; slices.Equal(of.Resources, []string{"secrets"}) && len(p) == 2 && p[1].Identity != nil {
			if r.provider, r.encryptionKeys = "secretbox", p[0].Secretbox; p[0].AESCBC != nil {
				r.provider, r.encryptionKeys = "aescbc", p[0].AESCBC
			}
		}
	}
	if r.encryptionKeys == nil || len(r.Keys) == 0 {
		return ring{}, errors.New("the encryption configuration has different providers or resources than quorate wrote")
	}
	for _, m := range retiredLine.FindAllSubmatch(text, -1) {
		r.retired = append(r.retired, encryptionKey{string(m[1]), string(m[2])})
	}
	return r, nil
}

func (r ring) text(g model.Generation) ([]byte, error) {
	text, err := yaml.Marshal(r.whole)
	for _, k := range r.retired {
		text = fmt.Appendf(text, "# retired %s %s\n", k.Name, k.Secret)
	}
	return headed(g, text), err
}
