package files

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
)

// Bundle is everything besides etcd's data that a restore needs.
type Bundle struct {
	// Keys are the shared keys, by their paths on a host.
	Keys map[string]File
	// ClusterID is pki.Shared.ClusterID. Like all fields below, it is empty in an archive of an older quorate.
	ClusterID string
	// CA is the path of the cluster CA's certificate in Keys.
	CA string
	// ClusterFile is the applied cluster file. Attachments are the files that it names, by a relative path.
	ClusterFile []byte
	Attachments map[string][]byte
	// Kubeadm is kubeadm's ClusterConfiguration. A restore prefers the one in the snapshot, unless that is encrypted.
	Kubeadm []byte
	// Hosts are a control plane node and, if that runs no etcd, possibly an etcd host.
	Hosts []Host
	// Missing describes what a restore needs and the bundle lacks, one item each.
	Missing []string
}

// Collect returns the bundle of a cluster. The caller may add ClusterFile, Attachments and Kubeadm.
func Collect(keys pki.Shared, at layout.Layout, hosts ...Host) *Bundle {
	b := &Bundle{Keys: map[string]File{}, ClusterID: keys.ClusterID(), CA: at.PKI.CA.Cert, Hosts: hosts}
	for _, f := range keys.Files(at.PKI) {
		b.Keys[f.Path] = File{Mode: f.Mode, Owner: root, Text: f.Content}
	}
	absent := keys.MissingKeys()
	if at.PKI.KeyElsewhere {
		absent = append(absent, at.PKI.CA.Key)
	}
	for _, p := range lists.Set(absent) {
		b.Missing = append(b.Missing, "the CA key "+p+", which is kept outside the cluster")
	}
	for _, kms := range kmsProviders(b.Encryption(at.PKI)) {
		b.Missing = append(b.Missing, fmt.Sprintf("the key of the KMS provider %q and its plugin, without which Secrets cannot be decrypted",
			kms.Name))
	}
	for _, h := range hosts {
		for _, p := range h.TooLarge {
			b.Missing = append(b.Missing, fmt.Sprintf("%s on %s, which is too large to be saved in full", p, h.Name))
		}
		for _, problem := range h.Unread {
			b.Missing = append(b.Missing, problem+" on "+h.Name)
		}
	}
	return b
}

const root = "root:root"

// Shared parses the keys. The keys of the cluster CA and the front proxy CA may be absent; see pki.Shared.MissingKeys.
func (b *Bundle) Shared(at layout.PKI) (pki.Shared, error) {
	all := map[string][]byte{}
	for p, f := range b.Keys {
		all[p] = f.Text
	}
	for _, h := range b.Hosts { // it was saved before quorate managed an adopted cluster's encryption configuration
		if at.EncryptionOptional && all[at.Encryption] == nil && h.Encryption == at.Encryption {
			all[at.Encryption] = h.Files[h.Encryption].Text
		}
	}
	s, err := pki.ParseKeyless(all, at)
	s.ID = b.ClusterID
	return s, err
}

// CACert returns the certificate of the cluster CA, or nil.
func (b *Bundle) CACert() []byte {
	if b.CA == "" {
		return b.Keys[layout.Systemd().PKI.CA.Cert].Text
	}
	return b.Keys[b.CA].Text
}

// Encryption returns the API server's encryption configuration, or nil if the bundle has none.
func (b *Bundle) Encryption(at layout.PKI) []byte {
	if f, ok := b.Keys[at.Encryption]; ok {
		return f.Text
	}
	for _, h := range b.Hosts {
		if h.Encryption != "" {
			return h.Files[h.Encryption].Text
		}
	}
	return nil
}

// With returns the first host that has a static pod or a unit, given by the path of its manifest or by its name.
func (b *Bundle) With(manifestOrUnit string) (Host, bool) {
	i := slices.IndexFunc(b.Hosts, func(h Host) bool {
		_, pod := h.Files[manifestOrUnit]
		_, unit := h.Units[manifestOrUnit]
		return pod || unit
	})
	if i < 0 {
		return Host{}, false
	}
	return b.Hosts[i], true
}

// Digest changes whenever the contents do.
func (b *Bundle) Digest() (string, error) {
	text, err := b.Tar(time.Unix(0, 0))
	return host.Sum(text), err
}

// String hides the keys.
func (b *Bundle) String() string {
	return fmt.Sprintf("files.Bundle(%d keys, %d hosts)", len(b.Keys), len(b.Hosts))
}

type kmsProvider struct{ Name, Endpoint string }

// kmsProviders returns the KMS providers in an encryption configuration.
func kmsProviders(config []byte) (all []kmsProvider) {
	var c struct {
		Resources []struct {
			Providers []struct{ KMS *kmsProvider }
		}
	}
	if yaml.Unmarshal(config, &c) != nil {
		return nil // the API server rejects it too
	}
	for _, r := range c.Resources {
		for _, p := range r.Providers {
			if p.KMS != nil && !slices.Contains(all, *p.KMS) {
				all = append(all, *p.KMS)
			}
		}
	}
	return all
}

// KMSSockets returns the paths at which an encryption configuration expects KMS plugins. Abstract sockets have none.
func KMSSockets(config []byte) (paths []string) {
	for _, kms := range kmsProviders(config) {
		if p := strings.TrimPrefix(kms.Endpoint, "unix://"); strings.HasPrefix(p, "/") && !strings.HasPrefix(p, "/@") {
			paths = lists.Add(paths, p)
		}
	}
	return paths
}
