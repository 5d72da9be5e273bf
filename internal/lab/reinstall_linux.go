package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/crypto/ssh"

	"quorate.dev/quorate/internal/util/localfile"
)

// Reinstall gives a host a fresh file system, as if its operating system had been reinstalled: it gets a new machine-id and SSH host key,
// and keeps only its name and address. It is powered off hard first, and booted afterwards. As with a real host, the user's known_hosts
// still has the old key.
func (l *Lab) Reinstall(ctx context.Context, host string) error {
	if err := l.PowerOff(ctx, host, true); err != nil {
		return err
	}
	if err := l.renew(ctx, host); err != nil {
		return fmt.Errorf("%s: reinstall: %w", host, err)
	}
	return l.PowerOn(ctx, host)
}

// renew recreates the host's file system.
func (l *Lab) renew(ctx context.Context, host string) error {
	h, held, err := l.holdHost(ctx, host)
	if err != nil {
		return err
	}
	defer held.release()
	if l.Running(host) {
		return errors.New("it was powered on in the meantime")
	}
	dir := l.hostDir(host)
	if err := unmountBelow(dir); err != nil {
		return err
	}
	for _, sub := range append([]string{"upper", "work", "root", "disk", "identity"}, ownFolders...) {
		if err := os.RemoveAll(filepath.Join(dir, sub)); err != nil {
			return err
		}
	}
	user, err := l.signer()
	if err != nil {
		return err
	}
	private, public, err := newKey("root@" + host)
	if err != nil {
		return err
	}
	if err := l.create(ctx, h, private, string(ssh.MarshalAuthorizedKey(user.PublicKey()))); err != nil {
		return err
	}
	return l.know(ctx, h, public)
}

// know replaces a host's key in the lab's own known_hosts.
func (l *Lab) know(ctx context.Context, h Host, key ssh.PublicKey) error {
	all, err := allLabsLock(ctx)
	if err != nil {
		return err
	}
	defer all.release()
	old, err := os.ReadFile(l.ownFile("known_hosts"))
	if err != nil {
		return err
	}
	var text strings.Builder
	for line := range strings.Lines(string(old)) {
		if !strings.HasPrefix(line, h.Address.String()+" ") {
			text.WriteString(line)
		}
	}
	fmt.Fprintf(&text, "%s %s", h.Address, ssh.MarshalAuthorizedKey(key))
	return localfile.Replace(l.ownFile("known_hosts"), []byte(text.String()), 0o644)
}
