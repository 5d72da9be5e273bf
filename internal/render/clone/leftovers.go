package clone

import (
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
)

// clusterWide matches comments, and the settings in which one host's address is the same for all.
var clusterWide = regexp.MustCompile(`(?im)^\s*#.*|` +
	`(etcd[-_]servers|initial[-_]cluster"?:?|service-account-issuer|no_proxy|\bserver"?:?)[= ]+\S+`)

// Leftovers returns the paths of the derived files that still have the existing host's name or one of its addresses.
func (p Pair) Leftovers(files []host.File) []string {
	stale := lists.Where(files, func(f host.File) bool {
		text := clusterWide.ReplaceAllString(strings.ReplaceAll(string(f.Content), "\\\n", ""), "")
		return p.renamed(text) != text
	})
	return lists.Map(stale, func(f host.File) string { return f.Path })
}

// CopiedKeys returns the paths of the keys of CAs, and of self-signed certificates that look like them: neither is reissued. The cluster's
// own keys do not count.
func CopiedKeys(files []host.File, shared pki.Shared) []string {
	ofCluster := [][]byte{shared.CA.Key, shared.EtcdCA.Key, shared.FrontProxyCA.Key, shared.ServiceAccount.Private}
	var cas [][]byte
	for _, f := range files {
		signs := func(key []byte) bool {
			_, matches := pki.KeyOf(key, [][]byte{f.Content})
			return matches
		}
		if !pki.IsLeaf(f.Content) && !slices.ContainsFunc(ofCluster, signs) {
			cas = append(cas, f.Content)
		}
	}

	copied := lists.Where(files, func(f host.File) bool {
		_, matches := pki.KeyOf(f.Content, cas)
		return matches
	})
	return lists.Map(copied, func(f host.File) string { return f.Path })
}
