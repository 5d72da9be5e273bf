package host

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/internal/util/limits"
)

// A cluster knows its nodes by name and IP address, whereas the operator's SSH configuration may have them under a wildcard, a DNS name or
// an alias, or may have only the first one. So there can be two routes to a host: by its address, and with settings that are inferred.
// Names and private addresses repeat from cluster to cluster, so the second is used only if the first fails, and its machine is verified.

// unknownHost has only the settings that apply to all hosts.
const unknownHost = "quorate.invalid"

// routeKeys are the settings that decide how a host is reached, apart from HostName.
var routeKeys = []string{"user", "port", "proxyjump", "proxycommand", "identityfile", "identityagent", "certificatefile"}

func (set settings) sameRoute(other settings) bool {
	return !slices.ContainsFunc(routeKeys, func(key string) bool { return !slices.Equal(set[key], other[key]) })
}

func (set settings) hostName() string { return strings.Join(set["hostname"], " ") }

func (set settings) proxy() string {
	return strings.Join(slices.Concat(set["proxyjump"], set["proxycommand"]), " ")
}

// routesTo returns the configurations with which to try a host, in order.
func routesTo(ctx context.Context, given Config) []Config {
	if given.Lookups == nil {
		given.Lookups = &Lookups{}
	}
	plain := configured(ctx, given)
	isOwnName := plain.own.name != given.Address
	if isOwnName || !hasOwnConfig() { // or ssh could not be asked
		return []Config{plain.withDefaults()}
	}

	r := router{ctx: ctx, given: given}
	given.Lookups.commonOnce.Do(func() { given.Lookups.common, _ = given.Lookups.lookUp(context.WithoutCancel(ctx), unknownHost) })
	r.common = given.Lookups.common
	if r.common == nil {
		return []Config{plain.withDefaults()}
	}

	inferred, found := r.infer()
	if !found {
		return []Config{plain.withDefaults()}
	}
	return []Config{plain.withDefaults(), inferred.withDefaults()}
}

// router infers the settings for one host.
type router struct {
	ctx    context.Context
	given  Config
	common settings
}

// settingsOf looks up a name, and reports whether it has other settings than any host.
func (r router) settingsOf(name string) (settings, bool) {
	if name == "" {
		return nil, false
	}
	set, err := r.given.Lookups.lookUp(r.ctx, name)
	return set, err == nil && (!set.sameRoute(r.common) || !strings.EqualFold(set.hostName(), name))
}

func (r router) infer() (Config, bool) {
	own, addressHasSettings := r.settingsOf(r.given.Address)
	named, nameHasSettings := r.settingsOf(r.given.Name)
	if addressHasSettings && (!nameHasSettings || own.sameRoute(named)) {
		return Config{}, false
	}

	if c, ok := r.through(r.given.Name, named); ok && nameHasSettings {
		return c, true
	}
	if c, ok := r.byAlias(); ok {
		return c, true
	}
	if c, ok := r.byModel(); ok {
		return c, true
	}
	if named == nil || r.given.Name == r.given.Address {
		return Config{}, false
	}
	return r.through(r.given.Name, named) // it may be in DNS
}

// through returns what `ssh NAME` does. It fails if that may lead to another machine, and there is no IP address by which to tell.
func (r router) through(name string, set settings) (Config, bool) {
	c := r.given.with(name, set)
	c.own.typed = name
	isSameAddress := strings.EqualFold(c.Address, r.given.Address)
	if !isSameAddress {
		c.PreviousAddress = ""
		c.own.passwordWithheld = c.PasswordFile != ""
		c.PasswordFile = "" // the machine can be verified only after the login
	}

	if _, err := netip.ParseAddr(r.given.Address); err != nil {
		return c, isSameAddress
	}
	c.own.standsFor = r.given.Address
	return c, true
}

// byAlias returns the settings of the one alias whose HostName is the host's address or name. Private addresses repeat from site to site,
// so an alias must have the same proxy as the model, if that has one.
func (r router) byAlias() (Config, bool) {
	model := r.firstModel()
	aliases := r.given.Lookups.aliases

	var found []Config
	for _, target := range []string{r.given.Address, r.given.Name} {
		for _, alias := range aliases[strings.ToLower(target)] {
			set, _ := r.settingsOf(alias)
			isElsewhere := model.set.proxy() != "" && set.proxy() != model.set.proxy()
			if c, ok := r.through(alias, set); ok && !isElsewhere && strings.EqualFold(set.hostName(), target) {
				found = append(found, c)
			}
		}
	}

	proxiesDiffer := slices.ContainsFunc(found, func(c Config) bool {
		return c.own.jump != found[0].own.jump || c.own.command != found[0].own.command
	})
	if len(found) == 0 || proxiesDiffer {
		return Config{}, false
	}
	return found[0], true
}

// model is a host whose settings others borrow.
type model struct {
	name string
	set  settings
}

// firstModel returns the first of Config.Models that has its own settings, if any.
func (r router) firstModel() model {
	l := r.given.Lookups
	l.modelMu.Lock()
	defer l.modelMu.Unlock()

	if l.notModels == nil {
		l.notModels = map[string]bool{}
	}
	for _, e := range r.given.Models {
		for _, name := range []string{e.Address, e.Name} {
			if l.model.name != "" || l.notModels[name] {
				continue
			}
			set, has := r.settingsOf(name)
			isThatHost := name == e.Address || set.hostName() == e.Address || strings.EqualFold(set.hostName(), name)
			if has && isThatHost && !set.sameRoute(r.common) {
				l.model = model{name, set}
			} else {
				l.notModels[name] = true
			}
		}
	}
	return l.model
}

// byModel returns another host's settings, with this host's address.
func (r router) byModel() (Config, bool) {
	m := r.firstModel()
	command := strings.Join(m.set["proxycommand"], " ")
	leadsOnlyToModel := command != "" && !strings.Contains(command, "%h")
	if m.name == "" || leadsOnlyToModel {
		return Config{}, false
	}

	set := maps.Clone(m.set)
	delete(set, "hostname")
	delete(set, "hostkeyalias")
	c := r.given.with(m.name, set)
	c.own.borrowed = true
	c.own.shown = append([]string{"the settings of " + m.name}, c.own.shown...)
	return c, true
}

// headStart is how long the first route is tried alone.
const headStart = time.Second

// What a loginCache holds for a host with two routes.
const (
	byAddress   = "by its address"
	byInference = "with inferred settings"
)

// loginByAny logs in by the plain route, or else by the inferred one. Once only that has worked, it is the only one.
func loginByAny(ctx context.Context, routes []Config) (*conn, error) {
	if len(routes) == 1 {
		return loginBy(ctx, routes[0])
	}

	plain, inferred := routes[0], routes[1]
	cache := routeCacheOf(plain, inferred)
	worked := cache.read()
	if worked != byInference {
		return loginByEither(ctx, plain, inferred, cache, worked)
	}

	n, err := loginBy(ctx, inferred)
	if !plain.samePath(inferred) { // the address may be that of another machine
		return n, amend(err, "; to try %s directly, delete %s", plain.Address, cache)
	}
	if errors.As(err, new(refusal)) {
		cache.write("")
	}
	return n, err
}

// loginByEither tries the plain route and then the inferred one, and notes which has worked.
func loginByEither(ctx context.Context, plain, inferred Config, cache loginCache, worked string) (*conn, error) {
	samePath := plain.samePath(inferred)
	if !samePath {
		inferred = inferred.verifiedLike(plain, worked == byAddress)
	}

	// A host that is down must not take twice as long to report, so the second route's port is tested meanwhile.
	isOpen := sync.OnceValue(func() bool { return samePath || inferred.mayAccept(ctx) })
	defer time.AfterFunc(headStart, func() { isOpen() }).Stop()

	// Prompts and further keys can wait until both routes have been tried.
	plain.only = ordinaryAttempts
	n, err := loginBy(ctx, plain)
	if err == nil {
		cache.write(byAddress)
		return n, nil
	}

	var otherErr error
	isRefused := errors.As(err, new(refusal))
	isDown := samePath && errors.Is(err, ErrUnreachable)
	if !isDown && ctx.Err() == nil && isOpen() {
		limits.Progressed(ctx)
		if n, otherErr = loginBy(ctx, inferred); otherErr == nil {
			if worked == "" || (samePath && isRefused) { // otherwise the address may work again
				cache.write(byInference)
			}
			return n, nil
		}
	}

	if isRefused {
		if n, err = loginByLastResort(ctx, plain, err); err == nil {
			cache.write(byAddress)
			return n, nil
		}
	}

	if worked == "" && otherErr != nil && inferred.explainsMore(err, otherErr) {
		return nil, otherErr
	}
	if worked == byAddress && !samePath && errors.Is(otherErr, errHostKey) {
		return nil, amend(err, "; the SSH settings for %s may lead to another machine: %s; if it is the right one, first delete %s",
			inferred.own.name, Reason(otherErr, plain.Name), cache)
	}
	return nil, err
}

func (c Config) samePath(other Config) bool {
	return c.addr() == other.addr() && c.own.jump+c.own.command == other.own.jump+other.own.command
}

// verifiedLike makes an inferred route trust only what the plain one trusts, if that knows the host. Otherwise another site's machine with
// the same address could stand in for a node that is down.
func (c Config) verifiedLike(plain Config, hasWorked bool) Config {
	hasSameFiles := slices.Equal(c.own.known, plain.own.known)
	trustsOtherKeys := !hasSameFiles || c.own.acceptsAnyKey
	if trustsOtherKeys && (hasWorked || plain.hasRecordedKey()) {
		c.own.known = plain.own.known
		if hasSameFiles { // the default file counts on both routes
			c.own.known = plain.own.userKnownHosts()
		}
		c.own.onlyKnown = true
		c.own.shown = append(slices.Clone(c.own.shown), "but the host key must be trusted for "+plain.Address)
	}

	if hasWorked {
		c.own.recorded = plain.shown()
		c.own.acceptNew = false
		c.Confirm = nil
	}
	return c
}

func (c Config) hasRecordedKey() bool {
	c.own.standsFor = c.Address
	c.own.onlyKnown = true
	recorded, _ := c.recordedAddress() // the login reports a file that cannot be read
	return recorded != ""
}

// loginByLastResort makes the attempts that remain after a refusal. If they fail too, that refusal stands, unless nothing had been tried.
func loginByLastResort(ctx context.Context, c Config, refused error) (*conn, error) {
	c.only = lastResorts
	n, err := loginBy(ctx, c)
	if err != nil && !errors.Is(refused, errNoKey) {
		return nil, refused
	}
	return n, err
}

// explainsMore reports whether, at first contact, the error of this inferred route says more than that of the plain one.
func (c Config) explainsMore(plainErr, err error) bool {
	reachedServer := !errors.Is(err, ErrUnreachable)
	if errors.Is(plainErr, ErrUnreachable) {
		return reachedServer || c.own.proxied()
	}
	return errors.As(plainErr, new(refusal)) && reachedServer && !c.own.passwordWithheld
}

// mayAccept is false if a host is reached directly, and its SSH port does not accept a connection.
func (c Config) mayAccept(ctx context.Context) bool {
	if c.own.proxied() || c.Jump != "" {
		return true
	}

	ctx, cancel := c.Pace.limit(ctx, c.DialTimeout)
	defer cancel()
	raw, err := (&net.Dialer{}).DialContext(ctx, "tcp", c.addr())
	return err == nil && raw.Close() == nil
}

func loginBy(ctx context.Context, c Config) (_ *conn, err error) {
	if c.own.standsFor != "" && c.own.recorded == "" {
		if c.own.recorded, err = c.recordedAddress(); err != nil {
			return nil, err
		}
	}

	begun := limits.Now()
	n, err := login(ctx, c)

	// A wildcard may match a node's name although that does not resolve.
	failedAtOnce := errors.Is(err, ErrUnreachable) && limits.Since(begun) < 3*time.Second // ARP takes that long to fail
	if failedAtOnce && c.own.standsFor != "" && c.own.proxied() && strings.EqualFold(c.Address, c.own.name) {
		c.Address = c.own.standsFor
		c.own.borrowed = true
		n, err = login(ctx, c)
	}

	if err == nil && c.own.standsFor != "" {
		if err = n.hasAddress(ctx, c.own.standsFor); err != nil {
			n.close()
		}
	}
	if err != nil {
		return nil, c.hint(err)
	}
	return n, nil
}

// hasAddress returns an error unless the machine has an IP address.
func (c *conn) hasAddress(ctx context.Context, address string) error {
	s, err := c.session(ctx)
	if err != nil {
		return lost(c.cfg.Name, "open session", err)
	}
	defer c.release()
	defer s.Close()

	out := &buffer{maxBytes: maxStderr}
	s.Stdout = out
	command := "exec " + quoteAll([]string{"env", "PATH=" + c.cfg.test.path, "ip", "-o", "address", "show"})
	if _, err := await(ctx, func() (struct{}, error) { return struct{}{}, s.Run(command) }, func(struct{}) {}); err != nil && !isExit(err) {
		return lost(c.cfg.Name, "list addresses", err)
	}

	want, _ := netip.ParseAddr(address) // routesTo has checked it
	for word := range strings.FieldsSeq(string(out.Bytes())) {
		text, _, _ := strings.Cut(word, "/")
		if is, err := netip.ParseAddr(text); err == nil && is == want.WithZone("") {
			return nil
		}
	}
	return Errorf(c.cfg.Name, "ssh %s leads to a machine that does not list the address %s: if it is the right one, set address: %s",
		c.cfg.own.name, address, c.cfg.own.name)
}
