package refs

import (
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"strings"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/node/edit"
)

// plainName matches names that are safe to put in a script without escaping.
var plainName = regexp.MustCompile(`^[a-z0-9][a-z0-9.:-]*$`)

// word matches a possible address or name, with an optional port. look.sh uses the same pattern.
var word = regexp.MustCompile(`\[[0-9A-Fa-f:.]+\](:[0-9]+)?|[A-Za-z0-9][A-Za-z0-9.-]*(:[0-9]+)?`)

// network matches the prefix length after an address in CIDR notation.
var network = regexp.MustCompile(`^/([0-9]+)`)

// mentions returns all IP addresses in a text, and the names of removed hosts.
func (c Cluster) mentions(text string, at Mention) (out []Mention) {
	n := 0
	for l := range strings.Lines(text) {
		n++
		if strings.HasPrefix(strings.TrimSpace(l), "#") {
			continue
		}
		for _, is := range word.FindAllStringIndex(l, -1) {
			m := at
			m.Line, m.Name, m.Port = n, l[is[0]:is[1]], ""
			if size := network.FindStringSubmatch(l[is[1]:]); size != nil && size[1] != "32" && size[1] != "128" && !strings.Contains(m.Name, ":") {
				continue
			}
			m.Name, m.Port = cut(m.Name)
			if c.counts(m.Name) {
				out = append(out, m)
			}
		}
	}
	return out
}

// counts reports whether a word is an IP address or the name of a removed host.
func (c Cluster) counts(name string) bool {
	if _, err := netip.ParseAddr(name); err == nil {
		return true
	}
	short, _, _ := strings.Cut(strings.ToLower(name), ".")
	_, gone := c.Gone[strings.ToLower(name)]
	_, goneShort := c.Gone[short]
	return gone || goneShort
}

func cut(s string) (name, port string) {
	for _, s := range []string{s, strings.Trim(s, "[]")} { // the brackets may also belong to a YAML list
		if name, port, err := net.SplitHostPort(s); err == nil {
			return name, port
		}
	}
	return strings.Trim(s, "[]"), ""
}

// servers returns the servers of a kubeconfig's clusters, except for those that embed a different cluster's CA.
func (c Cluster) servers(text []byte, at Mention) (out []Mention, err error) {
	if _, err := yaml.YAMLToJSON(text); err != nil {
		return nil, err
	}
	servers := edit.InAllEntries(text, edit.Server)
	for i, data := range edit.InAllEntries(text, edit.CAData) {
		if len(data) > 0 && c.CA != nil && !sameCA(data, c.CA) {
			continue
		}
		u, err := url.Parse(string(servers[i]))
		if err != nil || u.Hostname() == "" {
			continue
		}
		m := at
		m.Name, m.Port, m.Certain = u.Hostname(), u.Port(), len(data) > 0 && c.CA != nil
		out = append(out, m)
	}
	return out, nil
}
