// Package snapfile turns a snapshot as people keep it into an ordinary one: compressed, in an archive, a copy of a member's
// database file, or a whole data directory. Formats are recognised by content. The same input always gives the same bytes, so an
// interrupted restore recognises its snapshot.
package snapfile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/localfile"
	"quorate.dev/quorate/internal/util/tempdir"
)

// File is a verified snapshot, unless it has a Problem. It must be closed.
type File struct {
	etcd.Snapshot        // describes what was given
	Plain         string // an ordinary snapshot on this machine, until Close

	keys    []byte // the archive that was next to it or packed with it
	keysErr error
	dir     *tempdir.Dir
}

// Close removes the temporary files. A nil File can be closed.
func (f *File) Close() {
	if f != nil && f.dir != nil {
		f.dir.Close()
		f.dir = nil
	}
}

// Name is the snapshot as it is given to a command.
func (f *File) Name() string { return strings.TrimPrefix(f.Host+":"+f.Path, ":") }

// CopyWarning is what somebody who restores a snapshot that is Copied should know.
const CopyWarning = "it is a copy of a member's database file (member/snap/db), which may lack writes that only the write-ahead log has. " +
	"It has no checksum, so its structure was verified, but not its values"

// databaseFiles are the paths of the database in a data directory and its subdirectories.
var databaseFiles = []string{"member/snap/db", "snap/db", "db"}

// Open reads a file or data directory on this machine. Damage is reported in Problem. The error is an etcd.RefusedError if
// the file may be intact but cannot be used as it is.
func Open(ctx context.Context, path string) (*File, error) {
	f := &File{Snapshot: etcd.Snapshot{Path: path}}
	file, st, err := resolve(path)
	if err != nil {
		return nil, err
	}
	f.Size, f.Time = st.Size(), st.ModTime().UTC()
	err = f.load(ctx, file)
	f.keysBeside(func(name string) ([]byte, error) { return localfile.Read(name, maxKeys) })
	return f.finish(err)
}

// resolve returns the file to read for a path.
func resolve(path string) (file string, st os.FileInfo, err error) {
	if st, err = os.Stat(path); err != nil || st.Mode().IsRegular() {
		return path, st, err
	}
	if !st.IsDir() {
		return "", nil, fmt.Errorf("%s is not a file", path)
	}
	for _, name := range databaseFiles {
		file = filepath.Join(path, name)
		if st, err = os.Stat(file); err == nil && st.Mode().IsRegular() || errors.Is(err, os.ErrPermission) {
			return file, st, err
		}
	}
	return "", nil, notDataDir(path)
}

func notDataDir(name string) error {
	return fmt.Errorf("%s is a directory without %s; name a snapshot, or an etcd data directory", name, databaseFiles[0])
}

func inUse(name string) error {
	return etcd.RefusedError{Why: name + " is in use by a running etcd, so a copy of it would be inconsistent",
		Next: "take a snapshot with quorate etcd snapshot save, or stop that etcd"}
}

// finish records the outcome of reading.
func (f *File) finish(err error) (*File, error) {
	f.Checked, f.WithKeys = true, f.keys != nil || f.keysErr != nil
	if err == nil {
		return f, nil
	}
	f.Close()
	if damage, is := errors.AsType[etcd.DamagedError](err); is {
		f.Problem, f.Plain, f.Revision = damage.Error(), "", 0
		return f, nil
	}
	return nil, err
}

// load makes Plain from a local file. An ordinary snapshot is used where it is.
func (f *File) load(ctx context.Context, file string) error {
	in, err := os.Open(file)
	if err != nil {
		return err
	}
	defer in.Close()
	head := make([]byte, headSize)
	n, err := in.ReadAt(head, 0)
	if err != nil && err != io.EOF {
		return err
	}
	kind := formatOf(head[:n])
	switch {
	case kind.name == "" || kind.name == database && f.Size%512 != 0:
		f.Plain = file
	case kind.name == database && f.Host != "":
		f.Plain = file // it was downloaded, so it can be changed
	case kind.name == database && locked(in):
		return inUse(f.Name())
	default:
		if err := f.unpack(ctx, in); err != nil {
			return err
		}
	}
	return f.verify(kind.name != "")
}

// locked reports whether etcd has a database file open.
func locked(file *os.File) bool {
	defer func() { _ = syscall.Flock(int(file.Fd()), syscall.LOCK_UN) }() // or etcd could not start
	return errors.Is(syscall.Flock(int(file.Fd()), syscall.LOCK_SH|syscall.LOCK_NB), syscall.EWOULDBLOCK)
}

// verify verifies Plain. If that is a temporary copy of a bare database, it drops the unused end and appends a checksum.
func (f *File) verify(isDatabase bool) error {
	st, err := os.Stat(f.Plain)
	switch {
	case err != nil:
		return err
	case !isDatabase && !etcd.HasChecksum(st.Size()):
		return etcd.DamagedError("it is not an etcd snapshot or an archive in a known format, or its beginning is damaged")
	case st.Size()%512 != 0 || f.dir == nil:
		s, err := etcd.CheckSnapshotFile(f.Plain)
		if f.Revision = s.Revision; err == nil && s.Problem != "" {
			err = etcd.DamagedError(s.Problem)
		}
		return err
	}
	db, err := etcd.OpenDatabase(f.Plain)
	if err != nil {
		return err
	}
	defer db.Close()
	if f.Revision, f.Copied = db.Revision, true; f.Revision == 1 {
		return etcd.DamagedError("it is the database of an empty etcd, or of a member that has not received the cluster's data yet")
	}
	return errors.Join(os.Truncate(f.Plain, db.Size), etcd.AppendChecksum(f.Plain))
}
