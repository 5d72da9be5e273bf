package lint

import (
	"slices"
	"strings"
	"time"
)

// section is an HAProxy section, with the defaults that apply to it.
type section struct {
	statement
	defaults []statement
	alone    bool // the configuration is a fragment, so defaults may be in other files
}

// sectionNames lists the keywords that start a section (HAProxy's configuration manual, 2.1 and 3).
var sectionNames = []string{"global", "defaults", "frontend", "backend", "listen", "peers", "resolvers", "userlist", "cache", "program",
	"mailers", "http-errors", "ring", "log-forward", "log-profile", "crt-store", "traces", "fcgi-app", "acme"}

// sections parses an HAProxy configuration, which is line-based. A defaults section applies to the sections after it, or to those that
// refer to it by name.
func sections(text []byte) (out []section) {
	r := newReader(text)
	r.byLine, r.flat = true, true
	list, _ := r.statements(0) // without braces, there are no syntax errors
	for _, s := range list {
		switch {
		case slices.Contains(sectionNames, s.name()):
			out = append(out, section{statement: s})
		case len(out) > 0:
			out[len(out)-1].block = append(out[len(out)-1].block, s)
		}
	}
	var defaults []statement
	named := map[string][]statement{}
	for i, s := range out {
		from := defaults
		if n := len(s.words); n > 2 && s.words[n-2] == "from" {
			from = named[s.words[n-1]]
		} else if s.name() == "defaults" { // it does not inherit from earlier ones
			from = nil
		}
		if s.name() == "defaults" {
			defaults = slices.Concat(from, s.block)
			named[s.arg(1)] = defaults
			from = defaults
		}
		out[i].defaults = from
	}
	alone := isFragment(out)
	for i := range out {
		out[i].alone = alone
	}
	return out
}

// isFragment reports whether a configuration is partial: it has neither a global nor a defaults section.
func isFragment(list []section) bool {
	return !slices.ContainsFunc(list, func(s section) bool { return s.name() == "global" || s.name() == "defaults" })
}

// set returns the effective statement that starts with these words.
func (s section) set(words ...string) (statement, bool) {
	for _, list := range [][]statement{s.block, s.defaults} {
		for _, st := range slices.Backward(list) {
			if len(st.words) >= len(words) && slices.Equal(st.words[:len(words)], words) {
				return st, true
			}
			if len(st.words) > len(words) && st.words[0] == "no" && slices.Equal(st.words[1:len(words)+1], words) {
				return statement{}, false
			}
		}
	}
	return statement{}, false
}

// unknownTime stands for a timeout that a variable sets.
const unknownTime = -1

// checkOptions lists the options that select the kind of health check. The last one in a section wins.
var checkOptions = []string{"httpchk", "tcp-check", "ssl-hello-chk", "external-check", "smtpchk", "ldap-check", "mysql-check",
	"pgsql-check", "redis-check", "spop-check"}

// httpCheck returns the section's "option httpchk", and reports whether that is the effective kind of check.
func (s section) httpCheck() (statement, bool) {
	for _, list := range [][]statement{s.block, s.defaults} {
		for _, st := range slices.Backward(list) {
			if st.name() == "option" && slices.Contains(checkOptions, st.arg(1)) {
				return st, st.arg(1) == "httpchk"
			}
			if st.name() == "no" && st.arg(1) == "option" && slices.Contains(checkOptions, st.arg(2)) {
				return statement{}, false
			}
		}
	}
	return statement{}, false
}

// timeout returns a section's effective timeout, or 0 if none is set, and its line.
func (s section) timeout(name string) (time.Duration, int) {
	st, there := s.set("timeout", name)
	if !there {
		return 0, s.line
	}
	if filledIn(st.arg(2)) {
		return unknownTime, st.line
	}
	d, _ := duration(st.arg(2), time.Millisecond)
	return d, st.line
}

// haproxyServers returns the servers of a section. A server-template counts as one server.
func haproxyServers(block []statement) (out []statement) {
	for _, s := range block {
		switch {
		case s.name() == "server":
			out = append(out, s)
		case s.name() == "server-template" && len(s.words) > 3:
			s.words, s.at = slices.Delete(slices.Clone(s.words), 2, 3), nil
			out = append(out, s)
		}
	}
	return out
}

// haproxyServer parses a server's address. That may have an address family prefix, and its last colon precedes the port, even in an IPv6
// address without brackets.
func haproxyServer(sv statement) server {
	at := sv.arg(2)
	if family, rest, found := strings.Cut(at, "@"); found && !strings.ContainsAny(family, ".:$") {
		at = rest
	}
	if i := strings.LastIndexByte(at, ':'); i > 0 && strings.Count(at, ":") > 1 && !strings.HasPrefix(at, "[") {
		at = "[" + at[:i] + "]" + at[i:]
	}
	return serverAt(at, sv.line)
}

// frontends returns the sections that send clients to a backend. A listen section is its own frontend.
func frontends(list []section, backend section) (out []section) {
	if backend.name() == "listen" {
		return []section{backend}
	}
	for _, s := range list {
		if s.name() != "frontend" && s.name() != "listen" {
			continue
		}
		for _, st := range append(slices.Clone(s.defaults), s.block...) {
			if (st.name() == "default_backend" || st.name() == "use_backend") && st.arg(1) == backend.arg(1) {
				out = append(out, s)
				break
			}
		}
	}
	return out
}

// connectsByTLS reports whether a check's rules open a TLS connection, regardless of the server options.
func (s section) connectsByTLS(check string) bool {
	connect, there := s.set(check, "connect")
	return there && slices.Contains(connect.words, "ssl")
}

// expects reports whether a check has an expect rule.
func (s section) expects(check string) bool {
	_, there := s.set(check, "expect")
	return there
}

// keepsUnready reports whether a server that responds to its checks but fails them is drained rather than marked down.
func (s section) keepsUnready() bool {
	expect, there := s.set("http-check", "expect")
	at := slices.Index(expect.words, "error-status")
	return there && at >= 0 && at+1 < len(expect.words) && expect.words[at+1] == "L7OKC"
}
