package clone

import (
	"net/netip"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/util/lists"
)

// HostsEntries returns lines for the names that only the existing host's hosts file resolves, such as a registry's. It leaves out the
// names of the cluster's hosts, which quorate manages, and the loopback names by which the existing host knows itself.
func (p Pair) HostsEntries(original, own string, hosts []string) (lines []string) {
	before, _, after := topology.CutBlock(original)

	for line := range strings.Lines(before + after) {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(line)
		if len(words) < 2 {
			continue
		}
		address, err := netip.ParseAddr(words[0])
		if err != nil || words[0] == "127.0.1.1" { // Debian's entry for the host's own name
			continue
		}

		names := lists.Where(words[1:], func(name string) bool {
			short, _, _ := strings.Cut(name, ".")
			isOwn := name == p.From.Name || (address.IsLoopback() && short == p.From.Name)
			isStandard := strings.HasPrefix(name, "localhost") || strings.HasPrefix(name, "ip6-")
			return !isOwn && !isStandard && !slices.Contains(hosts, name) && topology.Resolve(own, name) == ""
		})
		if len(names) > 0 {
			lines = append(lines, words[0]+" "+strings.Join(names, " "))
		}
	}
	return lines
}
