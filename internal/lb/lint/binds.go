package lint

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// binds returns the bind lines of the frontends.
func binds(fronts []section) (out []statement) {
	for _, f := range fronts {
		out = append(out, all(f.block, "bind")...)
	}
	return out
}

// withClientPort resolves the port of an HAProxy server that has none, or an offset such as +1000. Both are relative to the port that the
// client connected to. If there are several, it prefers one that yields the API servers' port.
func withClientPort(s server, binds []statement, apiPort string) server {
	offset, err := strconv.Atoi(cmp.Or(s.port, "0"))
	if err != nil || offset != 0 && !strings.ContainsAny(s.port, "+-") {
		return s
	}
	api, _ := strconv.Atoi(apiPort)
	s.port = ""
	for _, bind := range binds {
		for address := range strings.SplitSeq(bind.arg(1), ",") {
			ports := address[strings.LastIndexByte(address, ':')+1:]
			from, to, _ := strings.Cut(ports, "-")
			first, err := strconv.Atoi(from)
			end, _ := strconv.Atoi(cmp.Or(to, from))
			switch {
			case filledIn(ports):
				s.port = ports
			case err != nil: // a Unix socket
			case first+offset <= api && api <= end+offset:
				s.port = apiPort
				return s
			case s.port == "":
				s.port = strconv.Itoa(first + offset)
			}
		}
	}
	return s
}

// haproxyTLS reports a load balancer that terminates TLS although its mode is tcp.
func haproxyTLS(back section, binds []statement) (out Findings) {
	if len(haproxyMode(back)) > 0 {
		return nil
	}
	for _, bind := range binds {
		if slices.Contains(bind.words[1:], "ssl") {
			out.add(bind.line, "HAProxy terminates TLS, so client certificates do not reach the API servers",
				"remove ssl from the bind line and from the servers; check-ssl is enough for health checks")
		}
	}
	return out
}
