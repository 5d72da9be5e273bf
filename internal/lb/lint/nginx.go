package lint

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// nginx checks the servers that route to API servers (https://nginx.org/en/docs/stream/ngx_stream_proxy_module.html).
func nginx(text []byte, missing []string, known Known) (out Findings, leads bool, err error) {
	top, err := readerOf("nginx", text).statements(0)
	if err != nil {
		return nil, false, err
	}
	for _, stream := range streams(top) {
		for _, s := range all(stream, "server") {
			pass, proxies := last(s.block, "proxy_pass")
			if !proxies {
				continue
			}
			for _, to := range targets(slices.Concat(stream, s.block), pass) {
				pool, place := nginxPool(stream, to)
				if !known.leadsToAPI(pool) {
					continue
				}
				leads = true
				out = append(out, known.compare(pool, place.line)...)
				out = append(out, nginxServer(stream, s, place)...)
			}
		}
	}
	for _, http := range httpBlocks(top) {
		found := nginxHTTP(http, known)
		out, leads = append(out, found...), leads || len(found) > 0
	}
	if leads {
		out = append(out, nginxReload(top)...)
	} else {
		out.add(0, "nothing in it routes to an API server on port "+known.port(), otherFile(missing))
	}
	return out, leads, nil
}

// streams returns the contents of all stream blocks. A file that is included in one has its upstreams and servers at the top level.
func streams(top []statement) (out [][]statement) {
	for _, s := range all(top, "stream") {
		out = append(out, s.block)
	}
	if len(out) == 0 && len(all(top, "http")) == 0 {
		out = append(out, top)
	}
	return out
}

// otherFile returns the advice for a file that lacks the expected section.
func otherFile(missing []string) string {
	if len(missing) == 0 {
		return "pass the file that does"
	}
	return "it includes files that were not found; pass these files too: " + strings.Join(missing, ", ")
}

// targets returns the destinations of a proxy_pass. For a variable, as with ssl_preread, those are all the values that a map or set
// directive gives it.
func targets(stream []statement, pass statement) (out []statement) {
	if !strings.HasPrefix(pass.arg(1), "$") {
		return []statement{pass}
	}
	for _, set := range all(stream, "set") {
		if set.arg(1) == pass.arg(1) {
			out = append(out, statement{words: set.words[1:], line: set.line})
		}
	}
	for _, m := range all(stream, "map") {
		if m.arg(2) != pass.arg(1) {
			continue
		}
		for _, s := range m.block {
			if len(s.words) == 2 && !slices.ContainsFunc(out, func(o statement) bool { return o.arg(1) == s.arg(1) }) {
				out = append(out, s)
			}
		}
	}
	return out
}

// nginxPool returns the servers behind a proxy_pass, and the statement that defines them.
func nginxPool(stream []statement, pass statement) ([]server, statement) {
	for _, up := range all(stream, "upstream") {
		if strings.EqualFold(up.arg(1), pass.arg(1)) {
			return nginxServers(up.block), up
		}
	}
	return []server{serverAt(pass.arg(1), pass.line)}, pass
}

func nginxServers(block []statement) (out []server) {
	for _, s := range all(block, "server") {
		out = append(out, serverAt(s.arg(1), s.line))
	}
	return out
}

func nginxServer(stream []statement, s, pool statement) (out Findings) {
	// value returns a setting from the server block, or else the stream block, or else the default.
	value := func(name string, otherwise time.Duration) (time.Duration, int) {
		for _, list := range [][]statement{s.block, stream} {
			if st, there := last(list, name); there {
				if d, ok := duration(st.arg(1), time.Second); ok || filledIn(st.arg(1)) {
					return d, st.line
				}
			}
		}
		return otherwise, s.line
	}
	limit, line := value("proxy_timeout", 10*time.Minute)
	out = append(out, idle("proxy_timeout", limit, line)...)
	if d, line := value("proxy_connect_timeout", time.Minute); d > noticeMost {
		out.add(line,
			fmt.Sprintf("proxy_connect_timeout: a new connection waits %v for an unresponsive server before it tries another", d),
			"proxy_connect_timeout 1s;")
	}
	for _, listen := range all(s.block, "listen") {
		if slices.Contains(listen.words[1:], "ssl") {
			out.add(listen.line, "nginx terminates TLS, so client certificates do not reach the API servers", "remove ssl, and proxy_ssl")
		}
	}
	if p, there := last(slices.Concat(stream, s.block), "proxy_protocol"); there && p.arg(1) == "on" {
		out.add(p.line, "proxy_protocol: API servers do not understand it and close the connection", "proxy_protocol off;")
	}
	if next, there := last(slices.Concat(stream, s.block), "proxy_next_upstream"); there && next.arg(1) == "off" {
		out.add(next.line, "proxy_next_upstream off: a connection to a failed server is not retried on another",
			"remove it: on is the default")
	}
	if _, plus := last(s.block, "health_check"); !plus {
		out.add(pool.line, "no health checks: a server that hangs or is not ready still receives requests and keeps its connections",
			"only NGINX Plus has active health checks: use HAProxy with TLS checks of /readyz, or quorate-lb")
	}
	for _, sv := range all(pool.block, "server") {
		for _, w := range sv.words[1:] {
			if w == "max_fails=0" {
				out.add(sv.line, "max_fails=0: a server that refuses connections stays in rotation", "max_fails=1 fail_timeout=2s")
			}
			if w == "down" {
				out.note(sv.line, sv.arg(1)+" is marked down", "remove it, or enable it again")
			}
		}
	}
	return out
}

// nginxReload checks how a reload affects open connections.
func nginxReload(top []statement) (out Findings) {
	w, there := last(top, "worker_shutdown_timeout")
	if !there {
		return nil
	}
	d, ok := duration(w.arg(1), time.Second)
	if !ok || d >= idleLeast {
		return nil
	}
	out.note(w.line, fmt.Sprintf("worker_shutdown_timeout: each reload closes all watches after %v", d), "remove it, or set it to one hour")
	return out
}
