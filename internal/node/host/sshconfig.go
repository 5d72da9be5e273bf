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
	"slices"
	"strconv"
	"strings"
	"time"
)

// sshSettings holds the settings for a host from the user's SSH configuration. The cluster file takes precedence over all of them.
type sshSettings struct {
	user      string   // User; tried only if root is refused
	keys      []string // IdentityFile
	certs     []string // CertificateFile
	agent     string   // IdentityAgent; used in addition to SSH_AUTH_SOCK
	known     []string // UserKnownHostsFile
	alias     string   // HostKeyAlias
	command   string   // ProxyCommand
	jump      string   // ProxyJump
	acceptNew bool     // StrictHostKeyChecking accept-new
	shown     []string // the settings to mention in errors, in ssh_config syntax
}

// proxied reports whether the connection goes through a command on this machine.
func (a sshSettings) proxied() bool { return a.command != "" || a.jump != "" }

// sshSlots limits how many `ssh -G` run at once, so that hundreds of hosts do not use up each other's time limit or open files.
var sshSlots = make(chan struct{}, 32)

// sshConfigTimeout is the time limit of `ssh -G`, which may run commands (Match exec).
const sshConfigTimeout = 5 * time.Second

// fallback is read after the user's configuration. It replaces ssh's defaults, especially the local user's name, with values that can be
// distinguished from explicit settings.
const fallback = `Host *
Include /etc/ssh/ssh_config
Host *
User root
IdentityFile none
UserKnownHostsFile none
`

// configured fills in the unset fields of c from `ssh -G`. It looks the host up by its name in the cluster file if that is an alias for
// its address, and otherwise by its address. If ssh is not installed, it returns c unchanged.
func configured(ctx context.Context, c Config) Config {
	binary, err := exec.LookPath("ssh")
	if err != nil {
		return c
	}
	own, err := expand(ownConfig)
	if err != nil {
		return c
	}
	names := []string{c.Address}
	if _, err := os.Stat(own); err == nil && c.Name != "" && c.Name != c.Address && !c.via { // only that file has aliases
		names = []string{c.Name, c.Address}
	}
	for _, name := range names {
		set, err := c.Lookups.settings(name, func(options ...string) (settings, string, error) {
			return querySSHConfig(ctx, binary, own, name, options...)
		})
		if err != nil {
			c.own.shown = []string{"it cannot be read: " + err.Error()}
			return c
		}
		if name == c.Address || slices.Equal(set["hostname"], []string{c.Address}) {
			return c.with(set)
		}
	}
	return c
}

// settings are the output of `ssh -G`, by keyword in lower case.
type settings map[string][]string

// querySSHConfig returns the settings that ssh would use for a host, and what it logged.
func querySSHConfig(ctx context.Context, binary, own, name string, options ...string) (settings, string, error) {
	sshSlots <- struct{}{} // held for at most sshConfigTimeout, and only briefly once ctx is done
	defer func() { <-sshSlots }()
	ctx, cancel := context.WithTimeout(ctx, sshConfigTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, binary, append(options, "-T", "-F", stdinConfig, "-G", "--", name)...)
	cmd.Stdin = strings.NewReader("Include " + strconv.Quote(own) + "\n" + fallback)
	output := &buffer{maxBytes: maxStderr}
	cmd.Stderr, cmd.WaitDelay = output, time.Second
	out, err := cmd.Output()
	switch {
	case ctx.Err() != nil:
		return nil, "", fmt.Errorf("ssh -G %s did not finish within %v", name, sshConfigTimeout)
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
	return set, string(output.Bytes()), nil
}

// ownConfig is the path of the user's SSH configuration.
const ownConfig = "~/.ssh/config"

// stdinConfig is where ssh reads the text that includes ownConfig and fallback.
const stdinConfig = "/dev/stdin"

// with applies ssh's settings wherever the cluster file has none.
func (c Config) with(set settings) Config {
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
	if name := one("user"); c.User == "" && name != "root" {
		c.own.user = note("User", name)
	}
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
	local, name := "", ""
	if u, err := user.Current(); err == nil {
		local = u.Username
	}
	name, _ = os.Hostname()
	short, _, _ := strings.Cut(name, ".")
	return strings.NewReplacer("%%", "%", "%h", c.Address, "%n", cmp.Or(c.of, c.Address), "%p", strconv.Itoa(c.Port), "%r", c.User,
		"%d", home, "%u", local, "%l", name, "%L", short, "%i", strconv.Itoa(os.Getuid()), "%k", cmp.Or(c.own.alias, c.Address)).Replace(s)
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
	if c.own.alias != "" {
		return net.JoinHostPort(c.own.alias, "22")
	}
	return c.addr()
}

// hint adds to an error the settings that came from the SSH configuration rather than the cluster file.
func (c Config) hint(err error) error {
	e, is := err.(*Error)
	if !is || len(c.own.shown) == 0 {
		return err
	}
	with := *e
	with.Err = fmt.Errorf("%w (from your SSH configuration: %s)", e.Err, strings.Join(c.own.shown, ", "))
	return &with
}
