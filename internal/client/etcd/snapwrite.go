package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"quorate.dev/quorate/internal/node/host"
)

// The number of bytes that a snapshot or a defragmentation must leave free, because etcd stops when it has no room for its WAL.
const (
	SpareDisk    = 256 << 20 // for the timer, which runs unattended
	MinSpareDisk = 64 << 20  // for commands, which operators need most when the disk is nearly full
)

// RefusedError says why maintenance was not started, and what to do next.
type RefusedError struct{ Why, Next string }

func (r RefusedError) Error() string { return r.Why }

// SaveFile streams a snapshot of the member into a new file on this machine. The file appears only after it has been read back and
// verified. The result has the file's revision.
func (c *Client) SaveFile(ctx context.Context, file string) (s Snapshot, err error) {
	st, err := c.Status(ctx)
	if err != nil {
		return s, err
	}
	err = WriteNew(file, func(f *os.File) error {
		w := &flushing{file: f, report: func(done int64) { host.ReportProgress(ctx, done, max(done, st.DBSize)) }}
		if _, err := c.Snapshot(ctx, w); errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
			return fmt.Errorf("%w; the partial file was deleted: free up space, or choose another directory", err)
		} else if err != nil {
			return err
		}
		if err := f.Sync(); err != nil {
			return err
		}
		if s, err = CheckSnapshotFile(f.Name()); err == nil && s.Problem != "" {
			err = errors.New(s.Problem)
		}
		return err
	})
	if err != nil {
		return Snapshot{}, err
	}
	s.Path = file
	return s, nil
}

// Unused returns a RefusedError if the file already exists.
func Unused(file string) error {
	_, err := os.Lstat(file)
	switch {
	case err == nil:
		return RefusedError{fmt.Sprintf("%s already exists, and an existing snapshot is never overwritten", file), "choose another name"}
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	return nil
}

// WriteNew atomically creates a file of mode 0600. It never replaces a file, not even one that appears in the meantime.
func WriteNew(file string, fill func(*os.File) error) error {
	dir, name := filepath.Split(file)
	dir = cmp.Or(dir, ".")
	partial := "." + name + ".partial-"
	old, _ := filepath.Glob(filepath.Join(dir, partial+"[0-9]*")) // left by a run that was killed
	for _, o := range old {
		if st, err := os.Lstat(o); err == nil && time.Since(st.ModTime()) > time.Minute {
			os.Remove(o)
		}
	}
	f, err := os.CreateTemp(dir, partial+"*") // mode 0600
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	if err := errors.Join(fill(f), f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Link(f.Name(), file); err != nil {
		// The file system has no hard links, so check and rename.
		if ferr := Unused(file); ferr != nil {
			return ferr
		}
		if err := os.Rename(f.Name(), file); err != nil {
			return err
		}
	}
	if d, err := os.Open(dir); err == nil {
		_ = d.Sync() // not every file system supports it
		d.Close()
	}
	return nil
}
