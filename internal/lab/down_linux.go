package lab

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Down removes a lab and everything that it added to the machine, without shutting its hosts down first. It also removes the cluster
// file, unless that was edited. A lab that does not exist is not an error.
func Down(ctx context.Context, name string) error {
	if err := cmp.Or(checkName(name), checkRoot()); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(stateRoot, name)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	held, err := labLock(ctx, name, unix.LOCK_EX)
	if err != nil {
		return err
	}
	defer held.releaseLab(name)
	return remove(ctx, name)
}

// remove destroys a lab. The caller holds its lock.
func remove(ctx context.Context, name string) error {
	l, err := readLab(name)
	if err != nil {
		return destroyUnknown(ctx, name)
	}
	return l.destroy(ctx)
}

// dead reports whether a lab is a leftover of a killed command or a reboot: it is incomplete, its bridge is gone, or all its hosts are
// gone without having been powered off. The caller holds the lab's lock, so no other command is using it.
func (l *Lab) dead() bool {
	if l.Phase != phaseUp {
		return true
	}
	if _, err := net.InterfaceByName(bridgeName(l.Subnet)); err != nil {
		return true
	}
	lost := false
	for _, h := range l.Hosts {
		if l.Running(h.Name) {
			return false
		}
		if _, err := os.Stat(l.processFile(h.Name)); err == nil {
			lost = true // it should be running
		}
	}
	return lost
}

// destroy removes all of a lab. lab.json goes last, so that the next run can find and finish an interrupted removal.
func (l *Lab) destroy(ctx context.Context) error {
	l.Phase = phaseStopping
	if err := l.save(); err != nil {
		return err
	}
	var errs []error
	for _, h := range l.Hosts {
		l.kill(h.Name)
	}
	for _, h := range l.Hosts {
		if err := l.sweep(ctx, h); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", h.Name, err))
		}
	}
	errs = append(errs, unplugNetwork(ctx, l.Name, l.Subnet))
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("remove lab %s: %w; next: quorate lab down %s", l.Name, err, l.Name)
	}
	os.Remove(l.KeyFile)
	os.Remove(l.Known)
	if text, err := os.ReadFile(l.File); err == nil && digestOf(text) == l.FileSum {
		os.Remove(l.File)
	}
	return removeState(ctx, l.Name)
}

// destroyUnknown removes a state directory that has no readable lab.json. It first removes the lab's other resources, which count as
// orphans.
func destroyUnknown(ctx context.Context, name string) error {
	if _, err := removeOrphans(ctx); err != nil {
		return err
	}
	return removeState(ctx, name)
}

// removeState deletes the lab's directory and, after the last lab, restores the machine's settings.
func removeState(ctx context.Context, name string) error {
	dir := filepath.Join(stateRoot, name)
	if err := unmountBelow(dir); err != nil {
		return err
	}
	// Delete the bulk without the lock; lab.json still claims the directory.
	if err := os.RemoveAll(filepath.Join(dir, "hosts")); err != nil {
		return fmt.Errorf("remove the hosts of lab %s: %w", name, err)
	}
	all, err := allLabsLock(ctx)
	if err != nil {
		return err
	}
	if err := os.RemoveAll(dir); err != nil {
		all.release()
		return fmt.Errorf("remove lab %s: %w", name, err)
	}
	return releaseAfterLast(all)
}

// releaseAfterLast releases the global lock. If no lab is left, it first restores the machine's settings and removes the lock file.
func releaseAfterLast(all *lock) error {
	labs, broken, err := readLabs()
	if err != nil || len(labs)+len(broken) > 0 {
		all.release()
		return err
	}
	err = restoreSettings()
	all.remove()
	return err
}
