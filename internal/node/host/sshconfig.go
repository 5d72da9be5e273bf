package host

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/util/limits"
)

// sshSettings holds the settings for a host from the user's SSH configuration. The cluster file takes precedence over all of them.
type sshSettings struct {
	name      string   // what ssh was asked about; "" if it could not be asked
	user      string   // User, which defaults to the local user; tried only if root is refused
	keys      []string // IdentityFile
	certs     []string // CertificateFile
	agent     string   // IdentityAgent; used in addition to SSH_AUTH_SOCK
	known     []string // UserKnownHostsFile
	alias     string   // HostKeyAlias
	command   string   // ProxyCommand
	jump      string   // ProxyJump
	acceptNew bool     // StrictHostKeyChecking accept-new
	shown     []string // the settings to mention in errors, in ssh_config syntax

	identitiesOnly bool   // IdentitiesOnly
	typed          string // the name for the token %n, if it is not the one in the cluster file
	borrowed       bool   // these settings are applied to another address than their HostName
	recorded       string // the entry in known_hosts for standsFor, which identifies the machine whatever its name
	standsFor      string // the host's address in the cluster file, if these settings were inferred from another name

	passwordWithheld bool // the cluster file has a password, which is not for this route
	acceptsAnyKey    bool // ssh does not check host keys strictly, or keeps none
	onlyKnown        bool // known, or else the default file, replaces the files that would be used
}

// proxied reports whether the connection goes through a command on this machine.
func (a sshSettings) proxied() bool { return a.command != "" || a.jump != "" }

// sshSlots limits how many `ssh -G` run at once, so that hundreds of hosts do not use up each other's time limit or open files.
var sshSlots = make(chan struct{}, 32)

// configured fills in the unset fields of c from `ssh -G`. It looks the host up by its name in the cluster file if that is an alias for
// its address, and otherwise by its address. If ssh is not installed, it returns c unchanged.
func configured(ctx context.Context, c Config) Config {
	names := []string{c.Address}
	if hasOwnConfig() && c.Name != "" && c.Name != c.Address && !c.via { // only that file has aliases
		names = []string{c.Name, c.Address}
	}
	for _, name := range names {
		set, err := c.Lookups.lookUp(ctx, name)
		if errors.Is(err, errNoSSH) {
			return c
		}
		if err != nil {
			c.own.shown = []string{"it cannot be read: " + err.Error()}
			return c
		}
		if name == c.Address || slices.Equal(set["hostname"], []string{c.Address}) {
			return c.with(name, set)
		}
	}
	return c
}

func hasOwnConfig() bool {
	own, err := expand(ownConfig)
	if err == nil {
		_, err = os.Stat(own)
	}
	return err == nil
}

var errNoSSH = errors.New("ssh is not available")

// lookUp returns the settings that ssh would use for a name.
func (l *Lookups) lookUp(ctx context.Context, name string) (settings, error) {
	binary, err := exec.LookPath("ssh")
	if err != nil {
		return nil, errNoSSH
	}
	own, err := expand(ownConfig)
	if err != nil {
		return nil, errNoSSH
	}
	return l.settings(name, func(options ...string) (settings, string, error) {
		return querySSHConfig(ctx, binary, own, name, options...)
	})
}

// settings are the output of `ssh -G`, by keyword in lower case.
type settings map[string][]string

// querySSHConfig returns the settings that ssh would use for a host, and what it logged.
func querySSHConfig(ctx context.Context, binary, own, name string, options ...string) (settings, string, error) {
	sshSlots <- struct{}{} // held for at most limits.SSHConfig, and only briefly once ctx is done
	defer func() { <-sshSlots }()
	ctx, cancel := limits.With(ctx, limits.SSHConfig)
	defer cancel()
	both, err := includeBoth(own)
	if err != nil {
		return nil, "", err
	}
	defer func() { _ = os.Remove(both) }() // it holds no secret
	cmd := exec.CommandContext(ctx, binary, append(options, "-T", "-F", both, "-G", "--", name)...)
	output := &buffer{maxBytes: maxStderr}
	cmd.Stderr, cmd.WaitDelay = output, time.Second
	out, err := cmd.Output()
	switch {
	case ctx.Err() != nil:
		return nil, "", fmt.Errorf("ssh -G %s did not finish within %v (%s)", name, limits.Stretch(limits.SSHConfig), limits.Hint)
	case err != nil:
		first, _, _ := strings.Cut(string(output.Bytes()), "\n")
		return nil, "", errors.New(cmp.Or(lastLine(first), err.Error()))
	}
	set := settings{}
	for lines := bufio.NewScanner(bytes.NewReader(out)); lines.Scan(); {
		key, value, _ := strings.Cut(lines.Text(), " ")
		if value != "" && value != "none" {
			set[key] = append(set[key], value)
		}
	}
	set.dropDefaultFiles()
	return set, string(output.Bytes()), nil
}

// includeBoth writes a temporary file that includes the user's configuration and the system's, because ssh ignores $HOME. A pipe would
// not do: ssh reads its configuration twice for `Match final` and CanonicalizeHostname.
func includeBoth(own string) (file string, err error) {
	f, err := os.CreateTemp("", includerPrefix)
	if err != nil {
		return "", err
	}
	_, err = f.WriteString("Include " + strconv.Quote(own) + "\nHost *\nInclude /etc/ssh/ssh_config\n")
	if err := errors.Join(err, f.Close()); err != nil {
		return "", errors.Join(err, os.Remove(f.Name()))
	}
	return f.Name(), nil
}

// dropDefaultFiles removes the lists of files that ssh uses if none are configured. quorate has its own, which follow $HOME.
func (set settings) dropDefaultFiles() {
	if keys := set["identityfile"]; slices.Contains(keys, "~/.ssh/id_rsa") && slices.Contains(keys, "~/.ssh/id_ecdsa") && len(keys) >= 4 &&
		!slices.ContainsFunc(keys, func(k string) bool { return !defaultKeyName.MatchString(k) }) {
		delete(set, "identityfile")
	}
	if defaultKnownHosts.MatchString(strings.Join(set["userknownhostsfile"], " ")) {
		delete(set, "userknownhostsfile")
	}
}

var (
	defaultKeyName    = regexp.MustCompile(`^~/\.ssh/id_(rsa|dsa|xmss|ecdsa|ed25519|mldsa\w*)(_sk)?$`)
	defaultKnownHosts = regexp.MustCompile(`/\.ssh/known_hosts [~/].*\.ssh/known_hosts2$`)
)

// ownConfig is the path of the user's SSH configuration.
const ownConfig = "~/.ssh/config"

// includerPrefix begins the name of includeBoth's file.
const includerPrefix = "quorate-ssh-config-"

// with applies ssh's settings wherever the cluster file has none.
func (c Config) with(name string, set settings) Config {
	c.own.name = name
	one := func(key string) string { return strings.Join(set[key], " ") }
	note := func(key, value string) string {
		if value != "" {
			c.own.shown = append(c.own.shown, key+" "+value)
		}
		return value
	}
	if to := one("hostname"); to != "" && !strings.EqualFold(to, c.Address) {
		c.Address = note("HostName", to)
	}
	if p, _ := strconv.Atoi(one("port")); c.Port == 0 && p != 0 && p != 22 {
		c.Port = p
		note("Port", one("port"))
	}
	if user := one("user"); c.User == "" && user != "root" {
		c.own.user = user
		if user != localUser() {
			note("User", user)
		}
	}
	c.own.identitiesOnly = one("identitiesonly") == "yes"
	if c.KeyFile == "" {
		c.own.keys = set["identityfile"]
		note("IdentityFile", one("identityfile"))
	}
	c.own.certs = set["certificatefile"]
	note("CertificateFile", one("certificatefile"))
	if at := one("identityagent"); at != "SSH_AUTH_SOCK" {
		c.own.agent = note("IdentityAgent", at)
	}
	if files, absolute := strings.CutPrefix(one("userknownhostsfile"), "/"); c.KnownHostsFile == "" && absolute {
		for f := range strings.SplitSeq(files, " /") { // ssh prints no quotes
			if f = "/" + f; f != os.DevNull {
				c.own.known = append(c.own.known, f)
			}
		}
		note("UserKnownHostsFile", strings.Join(c.own.known, " "))
	}
	c.own.alias = note("HostKeyAlias", one("hostkeyalias"))
	c.own.acceptNew = one("stricthostkeychecking") == "accept-new"
	c.own.acceptsAnyKey = one("stricthostkeychecking") == "false" || one("userknownhostsfile") == os.DevNull
	switch jump, command := one("proxyjump"), one("proxycommand"); {
	case c.Jump != "" || jump+command == "":
	case jump != "":
		c.own.jump = note("ProxyJump", jump)
	default:
		c.own.command = note("ProxyCommand", command)
	}
	if c.own.proxied() {
		c.Pace = nil // the other hosts use a different route
	}
	return c
}

// tokens expands the tokens that ssh allows in commands and file names (ssh_config(5), TOKENS).
func (c Config) tokens(s string) string {
	home, _ := os.UserHomeDir()
	local := localUser()
	name, _ := os.Hostname()
	short, _, _ := strings.Cut(name, ".")
	return strings.NewReplacer("%%", "%", "%h", c.Address, "%n", cmp.Or(c.own.typed, c.of, c.Address), "%p", strconv.Itoa(c.Port),
		"%r", c.User, "%d", home, "%u", local, "%l", name, "%L", short, "%i", strconv.Itoa(os.Getuid()),
		"%k", cmp.Or(c.own.alias, c.Address)).Replace(s)
}

func localUser() string {
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return os.Getenv("USER")
}

// local expands a file name from the SSH configuration.
func (c Config) local(name string) (string, error) {
	if strings.Contains(name, "${") {
		name = os.Expand(name, os.Getenv)
	}
	return expand(c.tokens(name))
}

// shown returns the address under which the host's key is recorded in known_hosts.
func (c Config) shown() string {
	if c.own.recorded != "" {
		return c.own.recorded
	}
	if c.own.alias != "" {
		return net.JoinHostPort(c.own.alias, "22")
	}
	return c.addr()
}

// hint adds to an error the settings that came from the SSH configuration rather than the cluster file.
func (c Config) hint(err error) error {
	if len(c.own.shown) == 0 {
		return err
	}
	return amend(err, " (from your SSH configuration: %s)", strings.Join(c.own.shown, ", "))
}

// amend appends text to the message of an *Error, and returns any other error as it is.
func amend(err error, format string, args ...any) error {
	e, ok := err.(*Error)
	if !ok {
		return err
	}

	amended := *e
	amended.Err = fmt.Errorf("%w%s", e.Err, fmt.Sprintf(format, args...))
	return &amended
}
