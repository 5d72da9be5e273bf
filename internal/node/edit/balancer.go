package edit

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lb/lint"
	"quorate.dev/quorate/internal/util/lists"
)

// Balancer is an existing configuration of nginx (the upstreams in its stream block) or HAProxy (its backend and listen sections).
type Balancer struct {
	text  string
	kind  string
	pools []lint.Pool
}

// ReadBalancer parses a configuration, without following includes.
func ReadBalancer(text string) (Balancer, error) {
	kind, pools, err := lint.Pools([]byte(text))
	return Balancer{text, kind, pools}, err
}

// Text returns the text of the configuration.
func (b Balancer) Text() string { return b.text }

// Kind returns "nginx" or "haproxy".
func (b Balancer) Kind() string { return b.kind }

// Pools returns the configuration's groups of servers.
func (b Balancer) Pools() []lint.Pool { return b.pools }

func (b Balancer) pool(name string) (lint.Pool, error) {
	found := lists.Where(b.pools, func(p lint.Pool) bool { return p.Name == name })
	if len(found) != 1 {
		return lint.Pool{}, fmt.Errorf("it has %d pools named %q; expected one", len(found), name)
	}
	return found[0], nil
}

func (b Balancer) server(pool, address string) (lint.PoolServer, error) {
	p, err := b.pool(pool)
	if err != nil {
		return lint.PoolServer{}, err
	}
	found := lists.Where(p.Servers, func(s lint.PoolServer) bool { return s.Address == address })
	if len(found) != 1 {
		return lint.PoolServer{}, fmt.Errorf("its pool %q has %d servers at %s; expected one", pool, len(found), address)
	}
	return found[0], nil
}

// Remove removes a server, unless it is the last: neither nginx nor HAProxy works with an empty pool.
func (b Balancer) Remove(pool, address string) (Balancer, error) {
	s, err := b.server(pool, address)
	if err != nil {
		return b, err
	}
	if p, _ := b.pool(pool); len(p.Servers) == 1 {
		return b, fmt.Errorf("%s is the last server in pool %q, which would become empty", address, pool)
	}
	return b.edited(removeLine(0, b.text, s.From, s.To), func(all []server) []server {
		return slices.DeleteFunc(all, func(s server) bool { return s.pool == pool && s.address == address })
	})
}

var (
	balancerWord = regexp.MustCompile(`^[A-Za-z0-9_.:\[\]-]+$`)
	// ownWords are not copied from one server to another: state flags, and HAProxy options whose value must be unique.
	ownWords  = []string{"down", "disabled", "backup"}
	ownValues = []string{"id", "cookie", "weight"}
)

// Add appends a server to a pool, with the settings of an existing one. Only HAProxy uses name. Add changes nothing if the server is
// present.
func (b Balancer) Add(pool, name, address string) (Balancer, error) {
	p, err := b.pool(pool)
	if err != nil {
		return b, err
	}
	if slices.ContainsFunc(p.Servers, func(s lint.PoolServer) bool { return s.Address == address }) {
		return b, nil
	}
	switch {
	case len(p.Servers) == 0:
		return b, fmt.Errorf("pool %q has no server to copy settings from", pool)
	case !balancerWord.MatchString(address) || b.kind == "haproxy" && !balancerWord.MatchString(name):
		return b, errors.New("a server needs an address and, in HAProxy, a name without spaces")
	case b.kind == "haproxy" && slices.ContainsFunc(p.Servers, func(s lint.PoolServer) bool { return s.Name == name }):
		return b, fmt.Errorf("pool %q has a server named %q with a different address", pool, name)
	}
	last := p.Servers[len(p.Servers)-1]
	words := []string{"server", address}
	if b.kind == "haproxy" {
		words = []string{"server", name, address}
	}
	for i := len(words); i < len(last.Words); i++ {
		w := last.Words[i]
		switch {
		case slices.Contains(ownWords, w.Text):
		case b.kind == "haproxy" && slices.Contains(ownValues, w.Text):
			i++
		default:
			words = append(words, b.text[w.From:w.To])
		}
	}
	line, end := strings.Join(words, " "), last.To
	if b.kind == "nginx" {
		line += ";"
	}
	between := " "
	if start := lineStart(b.text, last.From); strings.TrimSpace(b.text[start:last.From]) == "" {
		between = "\n" + b.text[start:last.From]
		if rest := strings.TrimSpace(b.text[end:lineEnd(b.text, end)]); rest == "" || rest[0] == '#' {
			end = lineEnd(b.text, end) // a comment belongs to the line that it ends
		}
	}
	return b.edited(edit{0, end, end, between + line}, func(all []server) []server {
		i := 0
		for j, s := range all {
			if s.pool == pool {
				i = j + 1
			}
		}
		return slices.Insert(all, i, server{pool, address, false})
	})
}

// server is the part of a server that is verified after an edit.
type server struct {
	pool, address string
	down          bool
}

func (b Balancer) servers() (out []server) {
	for _, p := range b.pools {
		for _, s := range p.Servers {
			out = append(out, server{p.Name, s.Address, s.Down})
		}
	}
	return out
}

// edited applies an edit and parses the result.
func (b Balancer) edited(e edit, want func([]server) []server) (Balancer, error) {
	files, err := apply([]File{{Text: b.text}}, []edit{e})
	if err != nil {
		return b, err
	}
	out, err := ReadBalancer(files[0].Text)
	if err != nil {
		return b, err
	}
	if !slices.Equal(out.servers(), want(b.servers())) {
		return b, errors.New("its servers cannot be changed without affecting something else. Change them manually")
	}
	return out, nil
}
