package host

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// promptMu serializes prompts, and writes to known_hosts.
var promptMu sync.Mutex

// hostKeys verifies host keys strictly against known_hosts. An unknown key needs confirmation, and a changed key is always rejected.
type hostKeys struct {
	cfg       Config
	file      string
	onlyPlain bool // ask for no certificate
}

// usualKnown is ssh's default known_hosts file.
const usualKnown = "~/.ssh/known_hosts"

func newHostKeys(c Config) (*hostKeys, error) {
	file := cmp.Or(c.KnownHostsFile, cmp.Or(c.own.known...), usualKnown)
	file, err := expand(file)
	if err != nil {
		return nil, Errorf(c.Name, "ssh.knownHostsFile: %w", err)
	}
	return &hostKeys{cfg: c, file: file}, nil
}

// userKnownHosts returns the user's files in which a host's key is looked up.
func (s sshSettings) userKnownHosts() []string {
	if s.onlyKnown && len(s.known) > 0 {
		return s.known
	}
	usual, _ := expand(usualKnown) // without a home directory, there is no such file
	return append(slices.Clone(s.known), usual)
}

// read parses the files' current content, because other processes may have added to them.
func (k *hostKeys) read() (known, error) {
	var files []string
	all := []string{k.file}
	if k.cfg.KnownHostsFile == "" {
		all = append(append(all, k.cfg.own.userKnownHosts()...), "/etc/ssh/ssh_known_hosts")
	}
	for _, f := range lists.Add(nil, all...) {
		if _, err := os.Stat(f); err == nil {
			files = append(files, f)
		} else if !errors.Is(err, os.ErrNotExist) {
			return known{}, Errorf(k.cfg.Name, "%w", err)
		}
	}
	db, err := readKnown(files)
	if err != nil {
		return known{}, Errorf(k.cfg.Name, "read known hosts: %w", err)
	}
	return db, nil
}

// algorithms returns the host key algorithms to request, so that the server presents a key that can be verified: a certificate if a CA is
// known for the host, and otherwise a key of a known type.
func (k *hostKeys) algorithms(addr string) ([]string, error) {
	db, err := k.read()
	if err != nil {
		return nil, err
	}
	all := ssh.SupportedAlgorithms().HostKeys
	certified := lists.Where(all, func(a string) bool { return strings.Contains(a, "-cert") })
	var algos []string
	signed := false
	keys := db.HostKeys(addr)
	if len(keys) == 0 && k.cfg.PreviousAddress != "" {
		keys = db.HostKeys(k.previous())
	}
	for _, key := range keys {
		switch t := key.Type(); {
		case key.Cert:
			signed = true
		case t == ssh.KeyAlgoRSA:
			algos = append(algos, ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256)
		default:
			algos = append(algos, t)
		}
	}
	if algos = lists.Set(algos); len(algos) == 0 {
		algos = lists.Without(all, certified)
	}
	if signed && !k.onlyPlain {
		algos = append(certified, algos...)
	}
	return algos, nil
}

// check is the ssh.HostKeyCallback.
func (k *hostKeys) check(addr string, remote net.Addr, key ssh.PublicKey) error {
	if cert, ok := key.(*ssh.Certificate); ok && len(cert.ValidPrincipals) == 0 {
		return errNoPrincipals
	}

	err := k.lookup(addr, remote, key)
	var bad *knownhosts.KeyError
	if !errors.As(err, &bad) || len(bad.Want) > 0 {
		return err
	}
	promptMu.Lock()
	defer promptMu.Unlock()
	// In the meantime, the key may have been accepted for another host at the same address.
	if err = k.lookup(addr, remote, key); !errors.As(err, &bad) || len(bad.Want) > 0 {
		return err
	}
	fingerprint := ssh.FingerprintSHA256(key)
	switch {
	case k.knownPreviously(remote, key):
		return k.record(addr, key)
	case k.cfg.Confirm != nil:
	case k.cfg.own.acceptNew:
		return k.record(addr, key)
	default:
		return fmt.Errorf("%w: %s presents a %s key %s that is not in %s: compare it with the key on the host (ssh-keygen -lf "+
			"/etc/ssh/ssh_host_*_key.pub), then use --accept-new or ssh-keyscan -p %d %s >> %s",
			errHostKey, addr, key.Type(), fingerprint, k.file, k.cfg.Port, k.cfg.Address, k.file)
	}
	defer limits.Pause()()
	yes, err := k.cfg.Confirm(fmt.Sprintf("%s (%s)", k.cfg.Name, addr), fingerprint)
	if err != nil {
		return fmt.Errorf("%w: %w", errHostKey, err)
	}
	if !yes {
		return fmt.Errorf("%w: key %s of %s was not accepted", errHostKey, fingerprint, addr)
	}
	return k.record(addr, key)
}

// recordedAddress returns the entry in known_hosts for the address that an inferred route stands for, or "" if there is none.
func (c Config) recordedAddress() (string, error) {
	k, err := newHostKeys(c)
	if err != nil {
		return "", err
	}
	db, err := k.read()
	if err != nil {
		return "", err
	}

	for _, port := range []string{strconv.Itoa(c.Port), "22"} {
		address := net.JoinHostPort(c.own.standsFor, port)
		for _, key := range db.HostKeys(address) {
			if !key.Cert { // a CA signs the keys of many hosts
				return address, nil
			}
		}
	}
	return "", nil
}

// knownPreviously reports whether a key is the one that known_hosts has for the host's previous address.
func (k *hostKeys) knownPreviously(remote net.Addr, key ssh.PublicKey) bool {
	return k.cfg.PreviousAddress != "" && k.lookup(k.previous(), remote, key) == nil
}

func (k *hostKeys) previous() string {
	return net.JoinHostPort(k.cfg.PreviousAddress, strconv.Itoa(k.cfg.Port))
}

// errHostKey marks a rejected host key, which no retry can fix.
var errHostKey = errors.New("host key not trusted")

// errNoPrincipals rejects a certificate that names no host. The host's plain key may be known all the same.
var errNoPrincipals = fmt.Errorf("%w: the host's certificate has no principals", errHostKey)

func (k *hostKeys) lookup(addr string, remote net.Addr, key ssh.PublicKey) error {
	db, err := k.read()
	if err != nil {
		return err
	}
	err = db.HostKeyCallback()(addr, remote, key)
	var bad *knownhosts.KeyError
	if errors.As(err, &bad) {
		bad.Want = db.plain(addr, bad.Want)
	}
	if bad != nil && len(bad.Want) > 0 {
		w := bad.Want[0]
		return fmt.Errorf("%w: THE HOST KEY OF %s HAS CHANGED: it presents %s %s, but %s:%d has %s: if the machine was reinstalled, remove the "+
			"line with ssh-keygen -f %s -R %s and accept the new key with --accept-new; if not, someone may be intercepting the connection (%w)",
			errHostKey, addr, key.Type(), ssh.FingerprintSHA256(key), w.Filename, w.Line, ssh.FingerprintSHA256(w.Key),
			quote(w.Filename), quote(knownhosts.Normalize(addr)), err)
	}
	return err
}

func (k *hostKeys) record(addr string, key ssh.PublicKey) error {
	if err := os.MkdirAll(filepath.Dir(k.file), 0o700); err != nil {
		return fmt.Errorf("record host key: %w", err)
	}
	line := knownhosts.Line([]string{knownhosts.Normalize(addr)}, key) + "\n"
	if old, err := os.ReadFile(k.file); err == nil && len(old) > 0 && old[len(old)-1] != '\n' {
		line = "\n" + line
	}
	f, err := os.OpenFile(k.file, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("record host key: %w", err)
	}
	_, err = f.WriteString(line)
	return errors.Join(err, f.Close())
}
