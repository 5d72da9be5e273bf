package lint

import (
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// httpBlocks returns the contents of all http blocks. A file that is included in one has servers with locations at the top level.
func httpBlocks(top []statement) [][]statement {
	if len(all(top, "location")) > 0 || slices.ContainsFunc(all(top, "server"), func(s statement) bool {
		return len(all(s.block, "location")) > 0
	}) {
		return [][]statement{top}
	}
	return lists.Map(all(top, "http"), func(s statement) []statement { return s.block })
}

// nginxHTTP reports API servers behind an HTTP proxy.
func nginxHTTP(http []statement, known Known) (out Findings) {
	terminates := func(line int) {
		if !slices.ContainsFunc(out, func(f finding.Finding) bool { return f.Line == line && f.Problem == terminatesTLS }) {
			out.add(line, terminatesTLS, "proxy them in a stream block, which passes TLS through")
		}
	}
	for _, up := range all(http, "upstream") {
		if known.leadsToAPI(nginxServers(up.block)) {
			terminates(up.line)
		}
	}
	var walk func(block []statement, timeout statement)
	walk = func(block []statement, timeout statement) {
		if own, there := last(block, "proxy_read_timeout"); there {
			timeout = own
		}
		for _, s := range block {
			walk(s.block, timeout)
			_, to, isURL := strings.Cut(s.arg(1), "://")
			if s.name() != "proxy_pass" || !isURL {
				continue
			}
			to, _, _ = strings.Cut(to, "/")
			to, _ = strings.CutSuffix(to, "$request_uri")
			pool, place := nginxPool(http, statement{words: []string{s.name(), to}, line: s.line})
			if !known.leadsToAPI(pool) {
				continue
			}
			terminates(place.line)
			if timeout.line == 0 {
				out = append(out, idle("proxy_read_timeout", time.Minute, s.line)...)
			} else if d, ok := duration(timeout.arg(1), time.Second); ok {
				out = append(out, idle("proxy_read_timeout", d, timeout.line)...)
			}
		}
	}
	walk(http, statement{})
	return out
}

const terminatesTLS = "API servers behind an HTTP proxy: it terminates TLS, so client certificates do not reach them"

// usesUpstreamOf reports whether a part of an nginx configuration proxies to an upstream that only another part defines.
func (c Config) usesUpstreamOf(other Config) bool {
	if c.Kind != "nginx" || other.Kind != c.Kind {
		return false
	}
	mine, _ := newReader(c.Text).statements(0) // errors are reported when each is checked
	theirs, _ := newReader(other.Text).statements(0)
	return slices.ContainsFunc(all(nested(all(mine, "server")), "proxy_pass"), func(pass statement) bool {
		to := pass.arg(1)
		if _, rest, isURL := strings.Cut(to, "://"); isURL {
			to, _, _ = strings.Cut(rest, "/")
		}
		named := func(up statement) bool { return strings.EqualFold(up.arg(1), to) }
		return slices.ContainsFunc(all(theirs, "upstream"), named) && !slices.ContainsFunc(all(mine, "upstream"), named)
	})
}
