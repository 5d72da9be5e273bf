package pki

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// retiredLine matches a key that API servers no longer accept, which is retained for snapshots that need it. It is in the same file as
// the current keys, so it is copied and destroyed with them.
var retiredLine = regexp.MustCompile(`(?m)^# retired (\S+) (\S+)$`)

// ring is an encryption configuration, with the keys that a rotation changes: those of the provider that encrypts Secrets. Other
// providers and entries are preserved.
type ring struct {
	*encryptionKeys
	whole    encryptionConfiguration
	entry    *encryptedResources // the one that lists Secrets
	provider string
	// unused means that the identity provider still comes first, because encryption is being switched on.
	unused  bool
	retired []encryptionKey
}

func (s Shared) readRing() (r ring, err error) {
	if yaml.UnmarshalStrict(s.Encryption, &r.whole) != nil { // the error could quote a key
		return ring{}, errors.New("the encryption configuration is not valid, or has fields that quorate does not know")
	}
	i := slices.IndexFunc(r.whole.Resources, func(e encryptedResources) bool { return slices.Contains(e.Resources, "secrets") })
	if i < 0 || len(r.whole.Resources[i].Providers) == 0 {
		return ring{}, errors.New("no entry of the encryption configuration lists secrets by name")
	}
	r.entry = &r.whole.Resources[i]
	first := r.entry.Providers[0]
	if r.unused = first.Identity != nil && len(r.entry.Providers) == 2 && s.Generations()[model.EncryptionKey] == 1; r.unused {
		first = r.entry.Providers[1]
	}
	switch r.provider, r.encryptionKeys = first.local(); {
	case first.KMS != nil:
		return ring{}, errors.New("a KMS provider encrypts Secrets, so their key must be rotated in the KMS")
	case r.encryptionKeys == nil || len(r.Keys) == 0:
		return ring{}, errors.New("the first provider for Secrets has no key, so they are stored unencrypted")
	}
	for _, m := range retiredLine.FindAllSubmatch(s.Encryption, -1) {
		r.retired = append(r.retired, encryptionKey{string(m[1]), string(m[2])})
	}
	return r, nil
}

func (r ring) text(g model.Generation) ([]byte, error) {
	text, err := yaml.Marshal(r.whole)
	for _, k := range r.retired {
		text = fmt.Appendf(text, "# retired %s\n", k.line())
	}
	return headed(g, text), err
}

// hasKeyInUse reports whether the key that old encrypts with, if any, is among the current or retired ones. No rotation loses a key.
func (s Shared) hasKeyInUse(old Shared) bool {
	was, errWas := old.readRing()
	if len(old.Encryption) == 0 || was.unused {
		return true
	}
	is, err := s.readRing()
	return err == nil && errWas == nil && slices.ContainsFunc(slices.Concat(is.Keys, is.retired), func(k encryptionKey) bool {
		return k.line() == was.Keys[0].line()
	})
}

func (k encryptionKey) line() string {
	return k.Name + " " + strings.Join(strings.Fields(k.Secret), "")
}

// others returns the resources of the entries that a rotation leaves unchanged.
func (r ring) others() (resources []string) {
	for i := range r.whole.Resources {
		if e := &r.whole.Resources[i]; e != r.entry {
			resources = append(resources, e.Resources...)
		}
	}
	return resources
}

// rotatable returns an error unless everything that the keys encrypt can be found in etcd and rewritten.
func (r ring) rotatable() error {
	for _, resource := range r.entry.Resources {
		_, group, _ := strings.Cut(resource, ".")
		custom := strings.Contains(group, ".") && !strings.HasSuffix(group, ".k8s.io") && !strings.Contains(resource, "*")
		if !custom && resource != "secrets" && resource != "configmaps" {
			return fmt.Errorf("it also encrypts %q, and quorate can rewrite only secrets, configmaps and named custom resources", resource)
		}
		if slices.Contains(r.others(), resource) {
			return fmt.Errorf("more than one entry of the encryption configuration lists %s", resource)
		}
	}
	if slices.ContainsFunc(r.Keys, func(k encryptionKey) bool { return len(strings.Fields(k.Name)) != 1 }) {
		return errors.New("the name of a key in the encryption configuration contains a space")
	}
	return nil
}

// StartEncrypting returns the keys with the first generation of an encryption configuration. API servers that have it can read encrypted
// Secrets, and still write plain text. From there on, switching encryption on is a rotation.
func (s Shared) StartEncrypting(provider string) (_ Shared, err error) {
	r := ring{}
	if r.whole, err = newEncryptionConfiguration(provider, "key-"+rand.Text()[:8]); err != nil {
		return Shared{}, err
	}
	slices.Reverse(r.whole.Resources[0].Providers)
	s.Encryption, err = r.text(1)
	return s, err
}

// StartsEncrypting reports whether the cluster has no encryption key yet, or has not finished encrypting with its first one.
func (s Shared) StartsEncrypting() bool {
	r, err := s.readRing()
	is := s.Generations()[model.EncryptionKey]
	return len(s.Encryption) == 0 || err == nil && len(r.Keys) == 1 && (is == 1 || is == 2)
}

func (s Shared) rotateEncryptionKey(to model.Generation) (Shared, error) {
	r, err := s.readRing()
	if err == nil {
		err = r.rotatable()
	}
	switch {
	case err != nil:
	case r.unused:
		slices.Reverse(r.entry.Providers)
	case to.Phase() == model.OneKey && s.StartsEncrypting(): // there is no old key to retire
	default:
		var dropped []encryptionKey
		r.Keys, dropped, err = rotated(r.Keys, to.Phase(), newEncryptionKey("key-"+rand.Text()[:8]))
		r.retired = append(dropped, r.retired...)
	}
	if err != nil {
		return Shared{}, err
	}
	s.Encryption, err = r.text(to)
	return s, err
}

func newEncryptionKey(name string) encryptionKey {
	secret := make([]byte, 32)
	rand.Read(secret) // never fails, see its documentation
	return encryptionKey{name, base64.StdEncoding.EncodeToString(secret)}
}

// Readmit returns the keys with the retired encryption keys accepted again, as in an unfinished rotation. It returns false if
// there are none.
func (s Shared) Readmit() (Shared, bool, error) {
	if !retiredLine.Match(s.Encryption) {
		return s, false, nil
	}
	r, err := s.readRing()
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

// Encrypted describes what the current encryption key is used for.
type Encrypted struct {
	Provider  string
	Prefix    string   // of every etcd value that is encrypted with it
	Resources []string // as the encryption configuration names them
	Others    []string // the resources in other entries, which have providers of their own
}

// Encrypted returns what the current encryption key is used for.
func (s Shared) Encrypted() (Encrypted, error) {
	r, err := s.readRing()
	if err != nil {
		return Encrypted{}, err
	}
	return Encrypted{r.provider, "k8s:enc:" + r.provider + ":v1:" + r.Keys[0].Name + ":", r.entry.Resources, lists.Set(r.others())}, nil
}
