package config

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

var nameForm = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)

// problems collects validation errors and their locations.
type problems []error

func (p *problems) add(place, format string, args ...any) {
	*p = append(*p, fmt.Errorf("%s: %s", place, fmt.Sprintf(format, args...)))
}

// Validate reports every problem in f, one per line with its location. Apply the defaults first.
func (f File) Validate() error {
	var p problems
	f.Admin.validate(&p)
	between(&p, "drain", f.Drain.Std(), time.Second, 24*time.Hour)
	if len(f.Ways) == 0 {
		p.add("ways", "there must be at least one")
	}
	names, taken := map[string]bool{}, map[string]string{f.Admin.Listen: "admin.listen"}
	for i, w := range f.Ways {
		place := fmt.Sprintf("ways[%d]", i)
		if !nameForm.MatchString(w.Name) {
			p.add(place+".name", "%q is not a valid name: use at most 63 lowercase letters, digits and -", w.Name)
		} else if names[w.Name] {
			p.add(place+".name", "%q is already used by an earlier entry in ways", w.Name)
		}
		names[w.Name] = true
		for j, l := range w.Listen {
			at := fmt.Sprintf("%s.listen[%d]", place, j)
			if other, is := taken[l]; is {
				p.add(at, "%s is already used by %s", l, other)
			}
			taken[l] = at
		}
		w.validate(&p, place)
		f.validateService(&p, w, place+".service")
	}
	f.validateVIPs(&p)
	return errors.Join(p...)
}

func (a Admin) validate(p *problems) {
	if a.Listen == "off" {
		return
	}
	at, err := ListenAddress(a.Listen)
	if err != nil {
		p.add("admin.listen", "%v; or off", err)
		return
	}
	if !at.Addr().IsLoopback() && (a.User == "" || a.Password == "" || a.Certificate == "" || a.Key == "") {
		p.add("admin.listen", "%s is not loopback: it needs user, passwordFile, certificate and key", a.Listen)
	}
	if (a.User == "") != (a.Password == "") {
		p.add("admin", "user and passwordFile must be set together")
	}
	pair(p, "admin", a.Certificate, a.Key)
	path(p, "admin.passwordFile", a.Password)
}

func (w Way) validate(p *problems, place string) {
	if len(w.Listen) == 0 {
		p.add(place+".listen", "there must be at least one address")
	}
	for j, l := range w.Listen {
		if _, err := ListenAddress(l); err != nil {
			p.add(fmt.Sprintf("%s.listen[%d]", place, j), "%v", err)
		}
	}
	between(p, place+".nodes", w.Nodes, 1, 100000)
	between(p, place+".maxConnections", w.MaxConnections, 1, 1000000)
	between(p, place+".slowStart", w.SlowStart.Std(), time.Millisecond, 10*time.Minute)
	w.Check.validate(p, place+".check")
	w.validateBackends(p, place)
}

func (w Way) validateBackends(p *problems, place string) {
	if len(w.Backends) == 0 {
		p.add(place+".backends", "there must be at least one")
	}
	names, addresses := map[string]bool{}, map[string]string{}
	for i, b := range w.Backends {
		at := fmt.Sprintf("%s.backends[%d]", place, i)
		if b.Name == "" || len(b.Name) > 253 || strings.ContainsFunc(b.Name, func(r rune) bool { return r <= ' ' || r > '~' }) {
			p.add(at+".name", "%q is not a valid name", b.Name)
		} else if names[b.Name] {
			p.add(at+".name", "%q is already used by an earlier backend", b.Name)
		}
		names[b.Name] = true
		if !isAddress(b.Address) {
			p.add(at+".address", "%q is not an IP address and port", b.Address)
		}
		if other, is := addresses[b.Address]; is {
			p.add(at+".address", "%s is also the address of %s", b.Address, other)
		}
		addresses[b.Address] = b.Name
		switch _, err := ID(b.Member); {
		case b.Member != "" && w.Check.Kind != KindEtcd:
			p.add(at+".member", "is only for checks of kind etcd")
		case b.Member != "" && err != nil:
			p.add(at+".member", "%v", err)
		}
		switch {
		case b.Witness != "" && w.Check.Kind != KindReadyz:
			p.add(at+".witness", "is only for checks of kind readyz")
		case b.Witness != "" && !isAddress(b.Witness):
			p.add(at+".witness", "%q is not an IP address and port", b.Witness)
		}
	}
}

func (f File) validateService(p *problems, w Way, place string) {
	if w.Service == "" {
		return
	}
	service, _ := netip.ParseAddrPort(w.Service)
	admin, _ := ListenAddress(f.Admin.Listen)
	switch first, _ := f.ServiceWay(); {
	case !isAddress(w.Service):
		p.add(place, "%q is not an IP address and port", w.Service)
	case first.Name != w.Name:
		p.add(place, "only one entry in ways may have it, and %q does", first.Name)
	case !admin.Addr().IsLoopback() || f.Admin.User != "" || f.Admin.Certificate != "":
		p.add(place, "needs admin.listen on loopback, without a login or TLS")
	case slices.ContainsFunc(w.Backends, func(b Backend) bool {
		at, err := netip.ParseAddrPort(b.Address)
		return err == nil && at.Addr().BitLen() != service.Addr().BitLen()
	}):
		p.add(place, "%s and the backends must be of the same IP family", w.Service)
	}
}

func isAddress(s string) bool {
	a, err := netip.ParseAddrPort(s)
	return err == nil && a.Port() != 0 && !a.Addr().IsUnspecified()
}

func (c Check) validate(p *problems, place string) {
	switch c.Kind {
	case KindReadyz:
		if c.ClusterID != "" {
			p.add(place+".clusterID", "is only for checks of kind etcd")
		}
	case KindEtcd:
		if _, err := ID(c.ClusterID); err != nil {
			p.add(place+".clusterID", "%v", err)
		}
		if c.Certificate == "" {
			p.add(place+".certificate", "etcd requires a client certificate")
		}
		if c.UnauthorizedIsReady {
			p.add(place+".unauthorizedIsReady", "is only for checks of kind readyz")
		}
	default:
		p.add(place+".kind", "%q is neither %s nor %s", c.Kind, KindReadyz, KindEtcd)
	}
	if c.CA == "" {
		p.add(place+".ca", "is required: a backend is only trusted if its certificate is from a known CA")
	}
	path(p, place+".ca", c.CA)
	pair(p, place, c.Certificate, c.Key)
	between(p, place+".timeout", c.Timeout.Std(), 50*time.Millisecond, 10*time.Second)
	between(p, place+".grace", c.Grace.Std(), time.Millisecond, 10*time.Minute)
	between(p, place+".cutOff", c.CutOff.Std(), time.Millisecond, 10*time.Minute)
	between(p, place+".resetDelay", c.ResetDelay.Std(), 0, 10*time.Minute)
}

func pair(p *problems, place, certificate, key string) {
	if (certificate == "") != (key == "") {
		p.add(place, "certificate and key must be set together")
	}
	path(p, place+".certificate", certificate)
	path(p, place+".key", key)
}

func path(p *problems, place, name string) {
	if name != "" && !filepath.IsAbs(name) {
		p.add(place, "%q is not an absolute path", name)
	}
}

func between[T cmp.Ordered](p *problems, place string, v, least, most T) {
	if v < least || v > most {
		p.add(place, "%v is not between %v and %v", v, least, most)
	}
}

// ListenAddress parses "IP:port" or ":port". The latter yields the unspecified IPv6 address, which also accepts IPv4.
func ListenAddress(s string) (netip.AddrPort, error) {
	if strings.HasPrefix(s, ":") {
		s = "[::]" + s
	}
	a, err := netip.ParseAddrPort(s)
	if err != nil || a.Port() == 0 || a.Addr().Zone() != "" {
		return netip.AddrPort{}, fmt.Errorf("%q is not an IP address and port, such as 10.0.0.1:6443 or :6443", s)
	}
	return a, nil
}

// ID parses an etcd cluster or member ID.
func ID(s string) (uint64, error) {
	id, err := strconv.ParseUint(s, 16, 64)
	if err != nil || id == 0 {
		return 0, fmt.Errorf("%q is not a hexadecimal etcd ID, such as cdf818194e3a8c32", s)
	}
	return id, nil
}
