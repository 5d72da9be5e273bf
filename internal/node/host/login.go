package host

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// refusal is an error that means that the user may not log in.
type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }

// attempt is one way to log in.
type attempt struct {
	name string // identifies it in the cache
	user string
	with offer
	ssh  bool // let OpenSSH log in

	lastResort bool
}

// attempts lists the ways to log in, in order. OpenSSH comes last: it can use credentials that quorate cannot, such as a key with a
// passphrase, a security key or a second factor.
func attempts(c Config, usual offer, excluded []ssh.Signer) (all []attempt) {
	users := lists.Without([]string{c.User, c.own.user}, []string{""})
	for _, user := range users {
		all = append(all, attempt{name: "as " + user, user: user, with: usual})
	}

	rest := offer{keys: excluded}
	if len(usual.keys) > 0 { // they may use up the attempts
		rest.password = usual.password
	}
	for _, user := range users {
		all = append(all, attempt{name: "with other credentials as " + user, user: user, with: rest, lastResort: true})
	}

	all = slices.DeleteFunc(all, func(a attempt) bool { return a.with.isEmpty() })
	fileHasSettings := c.KeyFile+c.PasswordFile+c.KnownHostsFile+c.Jump != "" || c.own.passwordWithheld
	if c.own.name != "" && !c.via && !fileHasSettings {
		all = append(all, attempt{name: "with ssh", user: users[len(users)-1], ssh: true, lastResort: true})
	}
	return all
}

// login connects as the user in c. If root is refused, it tries the user that ssh would choose. What has worked before comes first,
// because a hardened host bans an address after a few refusals.
func login(ctx context.Context, c Config) (*conn, error) {
	usual, excluded, agents, err := credentials(c)
	if err != nil {
		return nil, err
	}
	defer agents.Close()
	defer context.AfterFunc(ctx, func() { _ = agents.Close() })() // an agent may be waiting for a person
	defer holdProxyJump(c)()

	all := attempts(c, usual, excluded)
	cache := loginCacheOf(c)
	worked := cmp.Or(c.worked, cache.read())
	_, c.noPrompt = c.Passwords.exhausted.Load(c.routeKey()) // a run tries a host again and again
	selected := lists.Where(startingWith(worked, all), func(a attempt) bool {
		if !a.lastResort || a.name == worked {
			return c.only != lastResorts
		}
		return c.only != ordinaryAttempts && (!c.noPrompt || usual.isEmpty())
	})

	var refusals []error
	allRefused := c.only != ordinaryAttempts
	for _, a := range selected {
		n, err := a.try(ctx, c)
		if err == nil {
			n.noteLogin(a, all, cache)
			c.Passwords.exhausted.Delete(c.routeKey())
			return n, nil
		}

		isRefused := errors.As(err, new(refusal))
		isFinal := !isRefused || (usual.isEmpty() && errors.Is(err, errHostKey))
		if isFinal && (!a.lastResort || len(refusals) == 0) {
			if isRefused { // do not ask about that key again
				c.Passwords.exhausted.Store(c.routeKey(), true)
			}
			return nil, err
		}
		if !a.lastResort || len(refusals) == 0 { // or it would only repeat the first errors
			refusals = append(refusals, err)
		}
		allRefused = allRefused && isRefused
		limits.Progressed(ctx)
	}

	if allRefused {
		c.Passwords.exhausted.Store(c.routeKey(), true)
	}
	if usual.isEmpty() || len(refusals) == 0 {
		refusals = append(refusals, c.noCredentials())
	}
	return nil, refused(c, refusals)
}

// selection restricts the attempts. The one that has worked before counts as ordinary.
type selection int

const (
	allAttempts selection = iota
	ordinaryAttempts
	lastResorts
)

// noteLogin makes later logins, of this run and of others, begin with an attempt.
func (c *conn) noteLogin(worked attempt, all []attempt, cache loginCache) {
	c.cfg.only = allAttempts
	c.cfg.noPrompt = false
	c.cfg.worked = worked.name
	c.cfg.cache = cmp.Or(c.cfg.cache, cache)

	if worked.name == all[0].name {
		cache.write("")
	} else {
		cache.write(worked.name)
	}
}

var errNoKey = errors.New("no key to log in with")

func (c Config) noCredentials() error {
	fix := "or set " + c.passwordKey()
	if c.own.standsFor != "" && c.own.standsFor != c.Address {
		fix = "for " + c.passwordKey() + " to be sent to this name, set address: " + c.own.name
	}
	return Errorf(c.Name, "%w", refusal{fmt.Errorf("%w: set ssh.keyFile, or start an agent and run ssh-add; %s", errNoKey, fix)})
}

func startingWith(name string, all []attempt) []attempt {
	i := slices.IndexFunc(all, func(a attempt) bool { return a.name == name })
	if i < 0 {
		return all
	}
	return slices.Concat(all[i:i+1], all[:i], all[i+1:])
}

// refused combines the errors of all attempts.
func refused(c Config, refusals []error) error {
	if len(refusals) == 1 {
		return refusals[0]
	}

	slices.Reverse(refusals)
	reasons := lists.Map(refusals, func(err error) string { return Reason(err, c.Name) })
	return Errorf(c.Name, "%w", refusal{errors.New(strings.Join(reasons, "; and "))})
}

func (a attempt) try(ctx context.Context, c Config) (*conn, error) {
	hasAlternative := c.own.user != "" && a.user != c.own.user
	c.User = a.user
	c.own.user = ""
	if a.ssh {
		return loginWithSSH(ctx, c)
	}

	n, err := connect(ctx, c, a.with)
	if err != nil || !hasAlternative || c.via {
		return n, err
	}
	if err := n.takesCommands(ctx); err != nil {
		n.close()
		return nil, err
	}
	return n, nil
}

// loginAsPattern matches the message with which cloud images respond to any command from root.
var loginAsPattern = regexp.MustCompile(`[Pp]lease login as the user "?([\w.-]+)"?`)

// suggestedUser returns the user that a host's output suggests instead of root, or "".
func suggestedUser(output []byte) string {
	if m := loginAsPattern.FindSubmatch(output[:min(len(output), maxNoise)]); m != nil {
		return string(m[1])
	}
	return ""
}

// notRoot returns the error for a host that demands another user.
func (c Config) notRoot(user string) error {
	return &Error{Host: c.Name,
		Err: refusal{fmt.Errorf("it does not let %s run commands and asks for the user %s: set ssh.user: %s", c.User, user, user)}}
}

// takesCommands checks that the user may run commands. Some hosts let root log in only to say which user to use instead.
func (c *conn) takesCommands(ctx context.Context) error {
	s, err := c.session(ctx)
	if err != nil {
		return lost(c.cfg.Name, "open session", err)
	}
	defer c.release()
	defer s.Close()
	out, err := s.StdoutPipe()
	if err == nil {
		err = s.Start("echo " + marker)
	}
	if err != nil {
		return lost(c.cfg.Name, "open session", err)
	}
	defer context.AfterFunc(ctx, func() { s.Close() })()
	last := ""
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if strings.HasSuffix(lines.Text(), marker) {
			return nil
		}
		if user := suggestedUser(lines.Bytes()); user != "" {
			return c.cfg.notRoot(user)
		}
		last = cmp.Or(lines.Text(), last)
	}
	if ctx.Err() != nil {
		return Errorf(c.cfg.Name, "open session: %w", ctx.Err())
	}
	return &Error{Host: c.cfg.Name, Err: refusal{fmt.Errorf("%s is not allowed to run commands there: %s", c.cfg.User, lastLine(last))}}
}
