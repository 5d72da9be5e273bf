package clone

import (
	"regexp"
	"strings"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
)

// clusterWide matches comments, and the settings in which one host's address is the same for all.
var clusterWide = regexp.MustCompile(`(?im)^\s*#.*|` +
	`(etcd[-_]servers|initial[-_]cluster"?:?|service-account-issuer|no_proxy|\bserver"?:?)[= ]+\S+`)

// Leftovers returns the paths of the derived files that still have the existing host's address.
func (p Pair) Leftovers(files []host.File) []string {
	stale := lists.Where(files, func(f host.File) bool {
		text := clusterWide.ReplaceAllString(strings.ReplaceAll(string(f.Content), "\\\n", ""), "")
		return Readdressed(text, p.From.Address, p.To.Address) != text
	})
	return lists.Map(stale, func(f host.File) string { return f.Path })
}
