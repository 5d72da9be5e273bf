package files

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
)

// MismatchError means that etcd's data cannot be served with a set of keys.
type MismatchError struct {
	Revision int64 // at which the value that shows it was written
	Reason   string
}

func (e MismatchError) Error() string { return e.Reason }

// KeyCheck compares etcd's data with the keys that are to serve it. Hosts, backup verify and every restore use it.
type KeyCheck struct {
	CAs        []byte // the cluster CA in PEM, with those that it has replaced: the data may be from before a rotation
	Encryption []byte // the API server's encryption configuration; nil if it is unknown

	Decrypted string // the etcd key of a value that was decrypted; a Secret's, if possible
	Untried   string // that of an encrypted value that could not be tried, such as one that needs a KMS
	tried     map[string]bool
	otherCA   bool // that mismatch was reported
}

// Where the controller manager publishes the CA. Old clusters have only the Secret.
const (
	rootCAKey = "/configmaps/kube-system/kube-root-ca.crt"
	tokenKey  = "/secrets/kube-system/default-token-"
)

// Visit checks one value. Its error is a MismatchError.
func (c *KeyCheck) Visit(kv *mvccpb.KeyValue) error {
	key, name := string(kv.Key), etcd.EncryptedWith(kv.Value)
	firstSecret := strings.Contains(key, "/secrets/") && !strings.Contains(c.Decrypted, "/secrets/")
	switch {
	case name == "":
		if !c.otherCA && (strings.HasSuffix(key, rootCAKey) || strings.Contains(key, tokenKey)) && !trusts(kv.Value, c.CAs) {
			c.otherCA = true
			return MismatchError{kv.ModRevision, "it belongs to another cluster than the keys: its CA certificate differs"}
		}
	case c.Encryption == nil || etcd.EncryptedByKMS(kv.Value):
		c.Untried = key
	case c.tried[name] && !firstSecret: // one value for each key is enough
	case pki.Decrypts(c.Encryption, kv.Key, kv.Value):
		if c.tried == nil {
			c.tried = map[string]bool{}
		}
		if c.tried[name] = true; firstSecret || c.Decrypted == "" {
			c.Decrypted = key
		}
	default:
		return MismatchError{kv.ModRevision, fmt.Sprintf("the cluster's keys cannot decrypt it (%s is encrypted with the key %s): it belongs "+
			"to another cluster, or is newer than the keys", key, name)}
	}
	return nil
}

// trusts reports whether a stored object has a certificate with the public key of one of the CAs. The certificate itself may have
// been renewed since.
func trusts(object, cas []byte) bool {
	const begin, end = "-----BEGIN CERTIFICATE-----", "-----END CERTIFICATE-----"
	known, stored := pki.Certificates(cas), bytes.Split(object, []byte(begin))[1:]
	for _, rest := range stored {
		body, _, _ := bytes.Cut(rest, []byte(end))
		cert, err := pki.First([]byte(begin + string(body) + end + "\n"))
		for _, ca := range known {
			if err == nil && bytes.Equal(cert.RawSubjectPublicKeyInfo, ca.RawSubjectPublicKeyInfo) {
				return true
			}
		}
	}
	return len(known) == 0 || len(stored) == 0
}

// Check compares a database with the bundle's keys. It finds them by their contents, because their paths depend on the installer.
func (b *Bundle) Check(db *etcd.Database) (KeyCheck, error) {
	c := KeyCheck{CAs: b.CACert(), Encryption: b.Encryption(layout.Systemd().PKI)}
	for _, path := range slices.Sorted(maps.Keys(b.Keys)) {
		text := b.Keys[path].Text
		c.CAs = slices.Concat(c.CAs, slices.Concat(pki.Signer{Key: text}.Retired()...))
		if c.Encryption == nil && bytes.Contains(text, []byte("EncryptionConfig")) {
			c.Encryption = text
		}
	}
	if c.Encryption == nil {
		c.Encryption = []byte{} // it has none, so it decrypts nothing
	}
	err := db.Live("", c.Visit)
	return c, err
}

// Generation returns the sum of the generations of the keys. It grows with every phase of every rotation.
func (b *Bundle) Generation() (sum int) {
	for _, f := range b.Keys {
		sum += int(pki.Signer{Key: f.Text}.Generation())
	}
	return sum
}

// HasControlPlane reports whether the bundle has the manifests or units of a control plane node.
func (b *Bundle) HasControlPlane() bool {
	return slices.ContainsFunc(b.Hosts, func(h Host) bool {
		return !slices.ContainsFunc([]model.Component{model.APIServer, model.ControllerManager, model.Scheduler}, func(v model.Component) bool {
			_, has := h.Needs[v.String()]
			return !has
		})
	})
}
