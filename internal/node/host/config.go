package host

import (
	"cmp"
	"context"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/localfile"
)

// Config describes how to reach one host. Zero values are taken from the user's SSH configuration, if ssh is installed, and otherwise
// from the defaults below.
type Config struct {
	Name             string // its name in the cluster file; default Address
	Address          string // host name or IP, without port
	Port             int    // default 22
	User             string // default root, or if that is refused, the user that ssh would choose; others use sudo
	KeyFile          string // default: the agent, then ~/.ssh/id_*; may be the public key of a key in the agent
	PasswordFile     string
	KnownHostsFile   string // default ~/.ssh/known_hosts
	Jump             string // [user@]host[:port]
	JumpPasswordFile string // the only password that the jump host gets; default: keys only
	SudoPasswordFile string // default: sudo must not need a password

	// Confirm is called for a host key that is not in known_hosts, and the key is recorded if it returns true. If Confirm is nil, such
	// keys are rejected. It is called for one host at a time.
	Confirm func(host, fingerprint string) (bool, error)

	// PreviousAddress is where this host was before, if that is known. The key that known_hosts has for that address is accepted and
	// recorded for an Address that has none.
	PreviousAddress string

	// AskPassword prompts for a password on the terminal. If it is nil, there is no terminal, and ssh does not prompt either.
	AskPassword func(prompt string) (string, error)

	// Models are hosts whose OpenSSH settings apply to this one if it has none of its own. The first that has any is used.
	Models []Endpoint
	// CacheDir, if set, is where quorate notes which login has worked, so that later runs do not repeat those that were refused.
	CacheDir string
	// Cluster tells apart in that cache the hosts of different clusters that have the same address; "": nothing identifies the cluster.
	Cluster string

	// Passwords, if not nil, keeps a password that one host has rejected from being tried on the others.
	Passwords *Passwords
	// Pace, if not nil, shortens DialTimeout and ConnectTimeout while other hosts respond quickly.
	Pace *Pace
	// Bastions, if not nil, shares logins to jump hosts with other hosts.
	Bastions *Bastions
	// Lookups shares the results of `ssh -G` with other hosts; nil: it runs for this host.
	Lookups *Lookups

	DialTimeout    time.Duration // default 5s, for the TCP connection only; see Pace
	ConnectTimeout time.Duration // default 15s without data during the login
	KeepAlive      time.Duration // default 3s; the connection is closed after three intervals without data

	sudoPassword string // from SudoPasswordFile or a prompt, once sudo has been tried

	only     selection  // of the attempts to log in
	worked   string     // the attempt that has worked in this run
	cache    loginCache // where that is noted
	noPrompt bool       // ssh has prompted for this host in vain
	via      bool       // this is a jump host
	of       string     // the host in the cluster file that this connection is for
	own      sshSettings
	test     testConfig
}

// Endpoint is a host as the cluster file or the command line names it.
type Endpoint struct{ Name, Address string }

// testConfig holds settings that only tests override.
type testConfig struct {
	noSudo   bool          // run commands as the login user
	useSudo  bool          // use sudo even as root
	root     string        // prefix of ownPaths.Kept and ownPaths.Run
	owner    string        // owner of uploaded files
	path     string        // PATH on the host
	sessions int           // concurrent sessions per connection
	limit    time.Duration // time limit of a command whose caller has set none
}

// ownPaths locates quorate's directories on a host. Kept holds backups of replaced files, under the UTC time of the write and the file's
// original path. Run holds locks, and the input and output of transient units.
var ownPaths = layout.Quorate()

// hostPath is the PATH of every command, the same for root and for sudo.
const hostPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// maxSessions stays below sshd's default MaxSessions of 10.
const maxSessions = 8

func (c Config) withDefaults() Config {
	c.Name = cmp.Or(c.Name, c.Address)
	c.Port = cmp.Or(c.Port, 22)
	c.User = cmp.Or(c.User, "root")
	c.of = cmp.Or(c.of, c.Name)
	c.DialTimeout = cmp.Or(c.DialTimeout, limits.Dial)
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, limits.Login)
	c.KeepAlive = cmp.Or(c.KeepAlive, limits.KeepAlive)
	c.Passwords = cmp.Or(c.Passwords, &Passwords{})
	c.test.limit = cmp.Or(c.test.limit, limits.Command)
	c.test.path = cmp.Or(c.test.path, hostPath)
	c.test.sessions = cmp.Or(c.test.sessions, maxSessions)
	return c
}

func (c Config) addr() string { return net.JoinHostPort(c.Address, strconv.Itoa(c.Port)) }

// sudo reports whether commands need sudo.
func (c Config) sudo() bool { return (c.User != "root" || c.test.useSudo) && !c.test.noSudo }

// jumpSuffix turns the name of a host into that of its jump host.
const jumpSuffix = " (jump host)"

// jump returns the configuration of the jump host. It has the same keys but its own user, port and password, because the jump host's
// operator must not learn the hosts' passwords.
func (c Config) jump(ctx context.Context) (Config, error) {
	j := Config{
		Name: c.Name + jumpSuffix, KeyFile: c.KeyFile, PasswordFile: c.JumpPasswordFile, via: true,
		KnownHostsFile: c.KnownHostsFile, Confirm: c.Confirm, CacheDir: c.CacheDir, Passwords: c.Passwords,
		DialTimeout: c.DialTimeout, ConnectTimeout: c.ConnectTimeout, KeepAlive: c.KeepAlive, of: c.of,
	}
	rest := c.Jump
	if i := strings.LastIndex(rest, "@"); i >= 0 {
		j.User, rest = rest[:i], rest[i+1:]
	}
	j.Address = strings.Trim(rest, "[]")
	if h, p, err := net.SplitHostPort(rest); err == nil {
		n, err := strconv.Atoi(p)
		if err != nil {
			return j, Errorf(c.Name, "ssh.jump %q: port is not a number: write it as user@host:port", c.Jump)
		}
		j.Address, j.Port = h, n
	}
	if j.Address == "" {
		return j, Errorf(c.Name, "ssh.jump %q has no host: write it as user@host:port", c.Jump)
	}
	j = configured(ctx, j)
	j.User = cmp.Or(j.User, c.User)
	return j.withDefaults(), nil
}

// expand replaces a leading "~/" by the home directory.
func expand(p string) (string, error) {
	rest, ok := strings.CutPrefix(p, "~/")
	if !ok {
		return p, nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", err
	}
	return filepath.Join(home, rest), nil
}

func (c Config) passwordKey() string {
	if c.via {
		return "ssh.jumpPasswordFile"
	}
	return "ssh.passwordFile"
}

// readSecret reads a password file, and removes trailing line breaks.
func readSecret(file string) (string, error) {
	p, err := expand(file)
	if err != nil {
		return "", err
	}
	b, err := localfile.ReadSecret(p)
	if err != nil {
		return "", err
	}
	return strings.TrimRight(string(localfile.Text(b)), "\r\n"), nil
}
