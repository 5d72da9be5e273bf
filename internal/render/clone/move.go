package clone

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/util/lists"
)

// Move is a host whose address has changed.
type Move struct {
	Name   string
	From   []string
	To     string
	Server bool // it runs an API server or an etcd member
}

// Moves replaces previous addresses in the files of one host. Repeating that changes nothing more, even if a worker has taken the
// previous address of a server, or the other way round.
type Moves struct {
	Own     Move     // the host itself; zero to leave its own addresses alone
	All     []Move   // every host that moves
	Waiting []Move   // the hosts that move later; their addresses stay for now
	Ports   []string // those on which servers are reached
}

// TokenFlags are the API server's flags whose values are in service account tokens.
var TokenFlags = []string{"service-account-issuer", "api-audiences"}

var (
	unchanging = regexp.MustCompile(`(--(` + strings.ReplaceAll(strings.Join(TokenFlags, "|"), "-", "[-_]") +
		`)["']?[=,\s\\]+(- +)?|image["']?[:= ]+)\\?["']?[^\s"'-][^\s"']*`)
	// anAddress matches an IP address, and what follows it if that is a port, or a peer URL as in etcd's --initial-cluster.
	anAddress = regexp.MustCompile(`(\d+(?:\.\d+){3}|[0-9A-Fa-f]*(?::[0-9A-Fa-f]*){2,})(\]?:\d+|=http)?`)
)

// Config returns a unit, manifest, kubeconfig or other configuration file with the new addresses. Another host's address changes only
// where it refers to a server. The token issuer and audiences stay, or all tokens would become invalid. So do image names, under which
// the container runtime has the images.
func (m Moves) Config(text string) string {
	kept := unchanging.FindAllStringIndex(text, -1)
	var b strings.Builder
	done := 0
	for _, at := range anAddress.FindAllStringSubmatchIndex(text, -1) {
		start, end := at[2], at[3]
		if !wholeWord(text, start, end) || slices.ContainsFunc(kept, func(in []int) bool { return in[0] <= start && start < in[1] }) {
			continue
		}
		after := strings.TrimLeft(text[end:at[1]], "]:")
		if to := m.successor(canonical(text[start:end]), after == "=http" || slices.Contains(m.Ports, after)); to != "" {
			b.WriteString(text[done:start] + to)
			done = end
		}
	}
	return b.String() + text[done:]
}

// successor returns the address that replaces another one, or "".
func (m Moves) successor(address string, ofServer bool) string {
	switch {
	case slices.Contains(m.Own.From, address) && (m.Own.Server || !ofServer):
		return m.Own.To
	case !ofServer || m.Own.Server && address == m.Own.To:
		return ""
	}
	server, _ := lists.Find(m.All, func(h Move) bool { return h.Server && slices.Contains(h.From, address) })
	return server.To
}

// HostsFile returns a hosts file with the new addresses. An entry follows the host that it names. One that names no host that moves,
// such as the endpoint's, follows the server that had its address. quorate's own block is rendered, and so left alone.
func (m Moves) HostsFile(text string) string {
	before, block, after := topology.CutBlock(text)
	return m.entries(before) + block + m.entries(after)
}

func (m Moves) entries(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		entry, _, _ := strings.Cut(line, "#")
		if words := strings.Fields(entry); len(words) > 1 {
			if to := m.entry(canonical(words[0]), words[1:]); to != "" {
				line = strings.Replace(line, words[0], to, 1)
			}
		}
		b.WriteString(line)
	}
	return b.String()
}

// entry returns the new address for an entry of a hosts file, or "".
func (m Moves) entry(address string, names []string) string {
	for _, h := range m.All {
		named := slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(strings.ToLower(name)+".", h.Name+".") })
		if named && address == h.To {
			return ""
		}
		if named && slices.Contains(h.From, address) {
			return h.To
		}
	}
	return Moves{All: m.All}.successor(address, true)
}

// canonical returns the usual notation of an address, or "" if the word is none.
func canonical(word string) string {
	if a, err := netip.ParseAddr(word); err == nil {
		return a.String()
	}
	return ""
}
