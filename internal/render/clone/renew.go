package clone

import (
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
)

// Renewed reissues those of a host's certificates that expire soon, or whose CA a rotation has replaced, with the same subject and SANs.
// It returns the changed files. certs maps the path of each certificate to the path of its key. A kubeconfig contains both, and maps to
// itself. An adopted certificate among wanted is also reissued if it lacks one of its addresses.
func Renewed(found map[string]File, certs map[string]string, shared pki.Shared, now time.Time, wanted ...pki.Cert) ([]host.File, error) {
	some, err := shared.Signer(pki.AnyCA)
	if err != nil {
		return nil, err
	}
	files := map[string]host.File{}
	put := func(at string, text []byte) {
		files[at] = host.File{Path: at, Content: text, Mode: found[at].Mode, Owner: found[at].Owner, Secret: true}
	}
	for _, at := range slices.Sorted(maps.Keys(certs)) {
		want, _ := lists.Find(wanted, func(c pki.Cert) bool { return c.OnlyEnd && c.Path == at })
		text, conf := found[at].Text, edit.Kubeconfig{}
		if certs[at] == at && text != nil {
			if conf, err = edit.ReadKubeconfig(string(text)); err != nil {
				return nil, fmt.Errorf("%s: %w", at, err)
			}
			text = decoded(conf.Get(edit.ClientCertData))
		}
		is, err := pki.Inspect(text, some.Cert)
		if err != nil || pki.Current(is, pki.Cert{OnlyEnd: true, IPs: want.IPs}, now) && !shared.Replaced(text) {
			continue // it is not on this host, or not due for renewal
		}
		for _, other := range slices.Sorted(maps.Keys(certs)) {
			if other != at && certs[other] == certs[at] && found[other].Text != nil {
				return nil, fmt.Errorf("%s and %s share the key %s, and a new key would match only one of them: issue them manually",
					at, other, certs[at])
			}
		}
		cert, key, err := shared.Like(text, pki.Adding(want.IPs...), now)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", at, err)
		}
		if certs[at] != at {
			put(certs[at], key)
			put(at, cert)
			continue
		}
		if conf, err = conf.Set(edit.ClientCertData, base64.StdEncoding.EncodeToString(cert)); err == nil {
			conf, err = conf.Set(edit.ClientKeyData, base64.StdEncoding.EncodeToString(key))
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", at, err)
		}
		put(at, []byte(conf.Text()))
	}
	return lists.Map(slices.Sorted(maps.Keys(files)), func(at string) host.File { return files[at] }), nil
}

// CertificateIn returns the client certificate that a kubeconfig embeds. For any other file, it returns the text itself.
func CertificateIn(text []byte) []byte {
	if conf, err := edit.ReadKubeconfig(string(text)); err == nil {
		return decoded(conf.Get(edit.ClientCertData))
	}
	return text
}

// ReplacedPairs finds the certificates among some files that have not expired, whose key is in another of the files, and whose CA a
// rotation replaces. It returns them in the form that Renewed takes. Of several copies, only the first by name counts.
func ReplacedPairs(found map[string]File, fromOldCA func(*x509.Certificate) bool, now time.Time) map[string]string {
	all := slices.Sorted(maps.Keys(found))
	leaves := lists.Where(all, func(at string) bool {
		c, err := pki.First(found[at].Text)
		return err == nil && !pki.IsCA(c) && fromOldCA(c) && now.Before(c.NotAfter) && !pki.HasKey(found[at].Text)
	})
	texts := lists.Map(leaves, func(at string) []byte { return found[at].Text })
	pairs := map[string]string{}
	for _, at := range all {
		if i, matches := pki.KeyOf(found[at].Text, texts); matches && pairs[leaves[i]] == "" && !pki.IsLeaf(found[at].Text) {
			pairs[leaves[i]] = at
		}
	}
	return pairs
}
