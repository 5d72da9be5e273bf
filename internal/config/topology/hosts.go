package topology

import (
	"net"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
)

const (
	beginMark = "# BEGIN quorate"
	endMark   = "# END quorate"
)

// HostsBlock returns quorate's block for a host's /etc/hosts. It maps each node's name to its internal address, and the names of the
// current and former endpoints to leadsTo, such as the node-local load balancer. An endpoint gets no line if it is an IP address, or if
// leadsTo is empty, as with an external load balancer whose name is in DNS.
func HostsBlock(endpoint, leadsTo string, nodes []Node, former ...string) string {
	lines := []string{beginMark}
	for _, e := range append([]string{endpoint}, former...) {
		name, _, err := net.SplitHostPort(e)
		if line := leadsTo + " " + name; err == nil && net.ParseIP(name) == nil && leadsTo != "" && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	for _, n := range ByName(nodes) {
		lines = append(lines, n.Address+" "+n.Name)
	}
	return strings.Join(append(lines, endMark), "\n") + "\n"
}

// MergeHosts replaces quorate's block in the hosts file old, or appends it. An empty block removes it, and all other lines are preserved.
// Because the first match wins, the block goes before any line that lists a name which it maps to the node-local load balancer. If the
// old block has no end marker, only its begin marker is removed: the lines after it may be the user's.
func MergeHosts(old, block string) string {
	var out []string
	at := -1
	lines := strings.Split(strings.TrimSuffix(old, "\n"), "\n")
	if old == "" {
		lines = nil
	}
	for i := 0; i < len(lines); i++ {
		if strings.TrimSpace(lines[i]) != beginMark {
			out = append(out, lines[i])
			continue
		}
		if at < 0 {
			at = len(out)
		}
		for j := i + 1; j < len(lines); j++ {
			if strings.TrimSpace(lines[j]) == endMark {
				i = j
				break
			}
		}
	}
	if at < 0 {
		at = len(out)
	}
	if _, to := ResolvedTo(block, "", ""); to != "" {
		gives := func(line string) bool { // lists a name that the block maps to that address
			return slices.ContainsFunc(strings.Split(block, "\n"), func(l string) bool {
				w := strings.Fields(l)
				return len(w) == 2 && w[0] == to && Resolve(line, w[1]) != ""
			})
		}
		if i := slices.IndexFunc(out[:at], gives); i >= 0 {
			at = i
		}
	}
	at = outsideBlocks(out, at)
	var text strings.Builder
	for _, l := range out[:at] {
		text.WriteString(l + "\n")
	}
	text.WriteString(block)
	for _, l := range out[at:] {
		text.WriteString(l + "\n")
	}
	return text.String()
}

var blockMark = regexp.MustCompile(`(?i)^\s*#.*\b(begin|end)\b`)

// outsideBlocks moves a position to the start of the block that it is in, if any: a tool that marks its lines with the comments
// BEGIN and END replaces everything between them.
func outsideBlocks(lines []string, at int) int {
	begin := -1
	for i, l := range lines {
		switch m := blockMark.FindStringSubmatch(l); {
		case m == nil:
		case strings.EqualFold(m[1], "begin"):
			begin = i
		case begin >= 0 && begin < at && at <= i:
			return begin
		default:
			begin = -1
		}
	}
	return at
}

// BlockIn returns the lines between the markers of quorate's block in a hosts file, each after a newline.
func BlockIn(text string) string {
	_, rest, _ := strings.Cut(text, beginMark)
	if block, _, ended := strings.Cut(rest, endMark); ended {
		return block
	}
	return ""
}

// Resolve returns the first address for name in a hosts file, or "".
func Resolve(text, name string) string {
	for l := range strings.Lines(text) {
		l, _, _ = strings.Cut(l, "#")
		if w := strings.Fields(l); len(w) > 1 && slices.Contains(w[1:], name) {
			return w[0]
		}
	}
	return ""
}

// Names returns the names in a block.
func Names(block string) (names []string) {
	for l := range strings.Lines(block) {
		if w := strings.Fields(l); len(w) == 2 && w[0] != "#" {
			names = append(names, w[1])
		}
	}
	return names
}

// ResolvedTo returns the name that a block maps to one of the cluster's own load balancers, and its address. That is the first entry for
// name, for the loopback address, or for the address shared.
func ResolvedTo(block, name, shared string) (led, to string) {
	for l := range strings.Lines(block) {
		w := strings.Fields(l)
		if len(w) == 2 && w[0] != "#" && (w[1] == name || w[0] == layout.Loopback || w[0] == shared) {
			return w[1], w[0]
		}
	}
	return "", ""
}

// ByName returns the nodes sorted by name, so that what is rendered from them
// does not depend on their order in the file.
func ByName(nodes []Node) []Node {
	return slices.SortedFunc(slices.Values(nodes), func(a, b Node) int { return strings.Compare(a.Name, b.Name) })
}

// CutBlock splits a hosts file around quorate's block, which includes its marks.
func CutBlock(text string) (before, block, after string) {
	block = beginMark + BlockIn(text) + endMark
	if before, after, found := strings.Cut(text, block); found {
		return before, block, after
	}
	return text, "", ""
}
